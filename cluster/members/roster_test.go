package members_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sqsgate/cluster/members"
)

type registration = members.Registration

// active is the registration of an active gateway that cannot connect to the gateways with the given numbers.
func active(n byte, name string, unreachable ...byte) registration {
	r := registration{ID: members.ID{n}, Order: uint64(n), Name: name, Peer: name + ":1", Stage: members.Active, Probes: map[members.ID]string{}}
	for _, other := range unreachable {
		r.Probes[members.ID{other}] = "refused"
	}
	return r
}

func changed(r registration, change func(*registration)) registration {
	change(&r)
	return r
}

func TestRoster(t *testing.T) {
	t.Parallel()
	standalone := func(r *registration) { r.Peer = "" }
	rejoined := func(r *registration) { r.Rejoined = true }
	for name, c := range map[string]struct {
		all  []registration
		want []byte // the members, by name
	}{
		"newer name":             {[]registration{active(1, "a"), active(2, "a"), active(3, "b")}, []byte{2, 3}},
		"rejoined name":          {[]registration{active(1, "a"), changed(active(2, "a"), rejoined)}, []byte{1}},
		"both rejoined":          {[]registration{changed(active(1, "a"), rejoined), changed(active(2, "a"), rejoined)}, []byte{1}},
		"two standalone":         {[]registration{changed(active(1, "a"), standalone), changed(active(2, "b"), standalone)}, []byte{2}},
		"standalone and group":   {[]registration{active(1, "a"), changed(active(2, "a"), standalone)}, []byte{1}},
		"unreachable for one":    {[]registration{active(1, "a", 3), active(2, "b"), active(3, "c")}, []byte{1, 2, 3}},
		"unreachable for all":    {[]registration{active(1, "a"), active(2, "b", 1), active(3, "c", 1)}, []byte{2, 3}},
		"nobody reaches anybody": {[]registration{active(1, "a", 2, 3), active(2, "b", 1, 3), active(3, "c", 1, 2)}, []byte{1}},
		"reaches nobody":         {[]registration{active(1, "a", 2, 3), active(2, "b"), active(3, "c")}, []byte{1, 2, 3}},
		"two halves":             {[]registration{active(1, "a", 2, 3), active(2, "b", 1, 4), active(3, "c", 1, 4), active(4, "d", 2, 3)}, []byte{2, 3}},
		"new session without a gap": {[]registration{active(1, "a"), active(2, "a"), changed(active(2, "a"), func(r *registration) {
			r.Order, r.Rejoined = 3, true
		})}, []byte{2}},
		"abandoned session": {[]registration{active(1, "a"), active(2, "b"), changed(active(1, "a"), func(r *registration) {
			r.Order, r.Stage = 3, members.Leaving
		})}, []byte{2}},
	} {
		for range 2 { // the server lists owners in any order
			var got []byte
			for _, m := range members.NewRoster(c.all).Members() {
				got = append(got, m.ID[0])
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: members %v, want %v", name, got, c.want)
			}
			slices.Reverse(c.all)
		}
	}
}

// The registration format is shared between versions.
const encodedRegistration = `{"format":1,"id":"01000000000000000000000000000000","name":"a","peer":"a:1","min_protocol":0,"max_protocol":0,` +
	`"stage":1,"probes":{"02000000000000000000000000000000":"refused"}}`

func TestRegistrationFormat(t *testing.T) {
	t.Parallel()
	want := active(1, "a", 2)
	want.Order = 0
	if got, err := members.DecodeRegistration(encodedRegistration); err != nil || !reflect.DeepEqual(got, want) || want.Encode() != encodedRegistration {
		t.Errorf("decoded %+v, %v; encoded %s", got, err, want.Encode())
	}
	for old, bad := range map[string]string{`"format":1`: `"format":2`, `"01`: `"`, `"02`: `"x`, `"a"`: `""`, `"stage":1`: `"stage":3`, `}}`: `}`} {
		if _, err := members.DecodeRegistration(strings.Replace(encodedRegistration, old, bad, 1)); !errors.Is(err, members.ErrFormat) {
			t.Errorf("with %s: %v", bad, err)
		}
	}
}

func FuzzDecodeRegistration(f *testing.F) {
	f.Add(encodedRegistration)
	f.Fuzz(func(t *testing.T, data string) {
		r, err := members.DecodeRegistration(data)
		if err != nil {
			return
		}
		if again, err := members.DecodeRegistration(r.Encode()); err != nil || !reflect.DeepEqual(again, r) {
			t.Errorf("%+v became %+v, %v", r, again, err)
		}
	})
}
