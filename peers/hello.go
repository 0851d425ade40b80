package peers

import (
	"slices"

	"github.com/tinylib/msgp/msgp"
)

// message is a handshake message.
type message interface{ fields() fields }

// hello is the first handshake message of each side.
type hello struct {
	Magic     string
	Min       uint32
	Max       uint32
	Database  string
	StateRoot string
	Name      string
	Nonce     []byte
	Instance  []byte
}

func (h *hello) fields() fields {
	return fields{{"m", &h.Magic}, {"l", &h.Min}, {"h", &h.Max}, {"d", &h.Database}, {"s", &h.StateRoot}, {"n", &h.Name}, {"r", &h.Nonce}, {"i", &h.Instance}}
}

// proof is the second handshake message: one MAC per secret, or the reason for a rejection.
type proof struct {
	MACs    [][]byte
	Reason  string
	Refusal string
}

func (p *proof) fields() fields { return fields{{"p", &p.MACs}, {"e", &p.Reason}, {"t", &p.Refusal}} }

// fields encodes a message as a MessagePack map, so that later versions can add keys.
type fields []field

type field struct {
	key   string
	value any // *string, *uint32, *[]byte or *[][]byte
}

// MarshalMsg implements msgp.Marshaler.
func (list fields) MarshalMsg(b []byte) ([]byte, error) {
	b = msgp.AppendMapHeader(b, uint32(len(list)))
	for _, f := range list {
		b = msgp.AppendString(b, f.key)
		switch v := f.value.(type) {
		case *string:
			b = msgp.AppendString(b, *v)
		case *uint32:
			b = msgp.AppendUint32(b, *v)
		case *[]byte:
			b = msgp.AppendBytes(b, *v)
		case *[][]byte:
			b = msgp.AppendArrayHeader(b, uint32(len(*v))) // AppendArray would write nil for no items
			for _, item := range *v {
				b = msgp.AppendBytes(b, item)
			}
		}
	}
	return b, nil
}

// UnmarshalMsg implements msgp.Unmarshaler. It skips unknown keys.
func (list fields) UnmarshalMsg(b []byte) ([]byte, error) {
	n, b, err := msgp.ReadMapHeaderBytes(b)
	for ; n > 0 && err == nil; n-- {
		var key []byte
		if key, b, err = msgp.ReadMapKeyZC(b); err != nil {
			break
		}
		if i := slices.IndexFunc(list, func(f field) bool { return f.key == string(key) }); i >= 0 {
			b, err = list[i].read(b)
		} else {
			b, err = msgp.Skip(b)
		}
	}
	return b, err
}

func (f field) read(b []byte) (rest []byte, err error) {
	switch v := f.value.(type) {
	case *string:
		*v, b, err = msgp.ReadStringBytes(b)
	case *uint32:
		*v, b, err = msgp.ReadUint32Bytes(b)
	case *[]byte:
		*v, b, err = msgp.ReadBytesBytes(b, nil)
	case *[][]byte:
		items, end := msgp.ReadArrayBytes(b, msgp.ReadBytesZC)
		*v = slices.Collect(items)
		b, err = end()
	}
	return b, err
}
