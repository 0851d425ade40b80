package peers

import (
	"encoding/hex"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/tinylib/msgp/msgp"
)

// Released gateways write and read exactly these bytes.
func TestHandshakeMessagesKeepTheirEncoding(t *testing.T) {
	for _, c := range []struct {
		value   msgp.Marshaler
		empty   msgp.Unmarshaler
		encoded string
	}{
		{&hello{Magic: "m", Min: 3, Max: 300, Database: "/d", StateRoot: "s", Name: "n", Nonce: []byte{1}, Instance: []byte{2}}, new(hello), "88a16da16da16c03a168cd012ca164a22f64a173a173a16ea16ea172c40101a169c40102"},
		{&proof{MACs: [][]byte{{1}, {2, 3}}}, new(proof), "83a17092c40101c4020203a165a0a174a0"},
		{&proof{Reason: "r", Rejection: "t"}, new(proof), "83a17090a165a172a174a174"},
	} {
		got, err := c.value.MarshalMsg(nil)
		if err != nil || hex.EncodeToString(got) != c.encoded {
			t.Errorf("%+v is %x, %v; want %s", c.value, got, err, c.encoded)
		}
		// A later version may add a field.
		got[0]++
		got = msgp.AppendInt(msgp.AppendString(got, "new"), 1)
		if _, err := c.empty.UnmarshalMsg(got); err != nil || !cmp.Equal(c.empty, c.value, cmpopts.EquateEmpty()) {
			t.Errorf("%x is %+v, %v; want %+v", got, c.empty, err, c.value)
		}
	}
}
