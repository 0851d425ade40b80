package api

// QueueIntRange returns the lowest and the highest valid value of an integer attribute. It returns false for any
// other name.
func QueueIntRange(name string) (lowest, highest int64, ok bool) {
	rule, _ := ruleOf(name)
	return rule.min, rule.max, rule.kind == attrInt
}
