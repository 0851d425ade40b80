package peers

//go:generate go tool msgp -io=false -tests=false -unexported

// hello is the first handshake message of each side.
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

// proof is the second handshake message: one MAC per secret, or the reason for a rejection.
type proof struct {
	MACs      [][]byte `msg:"p"`
	Reason    string   `msg:"e"`
	Rejection string   `msg:"t"`
}
