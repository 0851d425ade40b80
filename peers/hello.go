package peers

//go:generate go tool msgp -io=false -tests=false -unexported

// hello is what each side says first.
type hello struct {
	Magic     string `msg:"m"`
	Min       uint32 `msg:"l"`
	Max       uint32 `msg:"h"`
	Database  string `msg:"d"`
	StateRoot string `msg:"s"`
	Name      string `msg:"n"`
	Nonce     []byte `msg:"r"`
	Instance  []byte `msg:"i"`
}

// proof is what each side says then: a proof for each of its secrets, or why it ends here.
type proof struct {
	MACs    [][]byte `msg:"p"`
	Reason  string   `msg:"e"`
	Refusal string   `msg:"t"`
}
