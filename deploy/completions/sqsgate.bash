# sqsgate completes the command line that it finds in COMP_LINE.
complete -o default -C sqsgate sqsgate
