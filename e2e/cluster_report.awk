# Writes the body of the report of cluster.sh. The first file has a line "RESULT NAME NOTE" for each stage, and the
# second is verdicts.txt. The variable logs is the directory with the output of the stages.

BEGIN {
	word["PASS"] = "passed"
	word["FAIL"] = "FAILED"
	word["SKIP"] = "not tried"
	excerptLines = 40
	readSuite(logs "/suite.log")
}

FILENAME == ARGV[1] {
	stages[++stageCount] = $2
	result[$2] = $1
	note[$2] = substr($0, length($1 " " $2 " ") + 1)
	if ($1 == "FAIL") failedStages++
	next
}

!/^(#|$)/ {
	split($0, field, / \| /)
	judge(field[1], field[2], field[3])
}

END {
	printf "Result: %d of %d stages failed. Assumptions: %d confirmed, %d not confirmed, %d not tried.\n", \
		failedStages, stageCount, count["confirmed"], count["NOT CONFIRMED"], count["not tried"]
	if (failedStages) printFailures()
	heading("Assumptions of the gateway about YDB")
	printf "%s", verdicts
	heading("Behaviors of this server where versions differ")
	printf "%s", (observations == "" ? "The suite observed nothing.\n" : observations)
	heading("Features, from sqsgate check")
	while ((getline line < (logs "/check.log")) > 0) {
		if (sub(/^# /, "", line)) print line
	}
	heading("Stages; their output is in " logs)
	for (i = 1; i <= stageCount; i++) printf "%-10s %-26s %s\n", word[result[stages[i]]], stages[i], note[stages[i]]
}

function heading(text) {
	printf "\n== %s\n", text
}

# readSuite collects the result and the messages of each test of the suite, and its observations.
function readSuite(file,    line, part, test) {
	while ((getline line < file) > 0) {
		split(line, part, " ")
		if (part[1] == "===") {
			test = part[3]
		} else if (part[1] == "---" && part[3] ~ /^TestCluster\/.*\//) {
			tests[++testCount] = part[3]
			result[part[3]] = substr(part[2], 1, 4)
		} else if (sub(/^ *[a-z_]+\.go:[0-9]+: saw: /, "", line)) {
			if (!seen[line]++) observations = observations "* " substr(line, 1, 300) "\n"
		} else if (sub(/^ *[a-z_]+\.go:[0-9]+: not tried: /, "", line)) {
			note[test] = line
		} else if (line ~ /^ / && part[1] != "---" && messageCount[test]++ < excerptLines) {
			messages[test] = messages[test] substr(line, 1, 300) "\n"
		}
	}
	close(file)
}

# judge adds the verdict of an assumption. It is confirmed only if all its tests ran and passed.
function judge(id, assumption, evidence,    name, n, i, j, found, verdict) {
	failed = ""
	untried = ""
	if (sub(/^not tried: /, "", evidence)) {
		untried = evidence
	} else {
		n = split(evidence, name, /; /)
	}
	for (i = 1; i <= n; i++) {
		found = 0
		for (j = 1; j <= testCount; j++) {
			if (index(tests[j], name[i]) != 1) continue
			found = 1
			weigh(tests[j])
		}
		if (!found) weigh(name[i])
	}
	verdict = failed != "" ? "NOT CONFIRMED" : untried != "" ? "not tried" : "confirmed"
	count[verdict]++
	verdicts = verdicts sprintf("%-3s %-14s %s\n", id, verdict, assumption)
	if (verdict != "confirmed") verdicts = verdicts sprintf("%-18s   (%s)\n", "", failed != "" ? failed : untried)
}

# weigh notes a test or stage that did not pass.
function weigh(name) {
	if (result[name] == "FAIL") {
		failed = name " failed"
	} else if (result[name] == "SKIP") {
		untried = note[name]
	} else if (result[name] != "PASS") {
		untried = name " did not run"
	}
}

function printFailures(    i, name, failedTests) {
	heading("Failures")
	for (i = 1; i <= testCount; i++) {
		if (result[tests[i]] != "FAIL") continue
		printf "-- %s\n%s", tests[i], messages[tests[i]]
		failedTests++
	}
	for (i = 1; i <= stageCount; i++) {
		name = stages[i]
		if (result[name] != "FAIL") continue
		printf "-- stage %s: %s\n", name, note[name]
		if (name != "suite" || !failedTests) printExcerpt(logs "/" name ".log")
	}
}

# printExcerpt prints the start of a stage's output. A failed test prints its error before its gateway's log.
function printExcerpt(file,    line, n) {
	while ((getline line < file) > 0) {
		if (line ~ /^=== /) continue
		if (++n > excerptLines) {
			print "    The rest is in " file "."
			break
		}
		print "    " substr(line, 1, 300)
	}
	close(file)
}
