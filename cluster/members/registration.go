package members

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
)

// Stage is the part of its life that a registered gateway is in.
type Stage uint8

// Stages only advance.
const (
	Joining Stage = iota // waits until a member has connected to it
	Active               // is a member, unless [NewRoster] excludes it
	Leaving              // hands its queues over
)

// Registration is what a gateway publishes about itself as the data of its semaphore (FORMAT.md).
type Registration struct {
	ID   ID
	Name string
	// Peer is the address for other gateways. It is empty for a standalone gateway.
	Peer      string
	Protocols Protocols
	Stage     Stage
	// Rejoined is set once the gateway has lost a session.
	Rejoined bool
	// Probes are the gateway's results for the gateways that are joining or that it cannot
	// connect to: the error text, or "" for success.
	Probes map[ID]string
	// Renewal rises whenever the gateway shows that it is alive.
	Renewal uint64
	// Ignored lists the registrations that the gateway takes for those of dead gateways, each by a
	// fingerprint of its order and data.
	Ignored []string
	// Order is assigned by the server and is not encoded. A later session has a higher one.
	Order uint64
}

// Member returns the registered gateway as a member.
func (r *Registration) Member() Member {
	order := int64(r.Order) //nolint:gosec // a counter
	return Member{ID: r.ID, Name: r.Name, Peer: r.Peer, Protocols: r.Protocols, Joined: order}
}

// registrationFormat is the version of the JSON form. New fields do not change it.
const registrationFormat = 1

type registrationJSON struct {
	Format   int               `json:"format"`
	ID       string            `json:"id"`
	Name     string            `json:"name"`
	Peer     string            `json:"peer,omitempty"`
	Min      uint32            `json:"min_protocol"`
	Max      uint32            `json:"max_protocol"`
	Stage    Stage             `json:"stage"`
	Rejoined bool              `json:"rejoined,omitempty"`
	Probes   map[string]string `json:"probes,omitempty"`
	Renewal  uint64            `json:"renewal,omitempty"`
	Ignored  []string          `json:"ignored,omitempty"`
}

// Encode returns the JSON form of r. Equal registrations have equal forms.
func (r *Registration) Encode() string {
	j := registrationJSON{
		Format: registrationFormat, ID: hex.EncodeToString(r.ID[:]), Name: r.Name, Peer: r.Peer,
		Min: r.Protocols.Min, Max: r.Protocols.Max, Stage: r.Stage, Rejoined: r.Rejoined, Probes: make(map[string]string),
		Renewal: r.Renewal, Ignored: r.Ignored,
	}
	for id, result := range r.Probes {
		j.Probes[hex.EncodeToString(id[:])] = result
	}
	data, err := json.Marshal(j)
	if err != nil {
		panic("members: encoding a registration: " + err.Error()) // it has only strings and numbers
	}
	return string(data)
}

// DecodeRegistration parses the result of [Registration.Encode]. The error wraps [ErrFormat].
func DecodeRegistration(data string) (Registration, error) {
	var j registrationJSON
	if err := json.Unmarshal([]byte(data), &j); err != nil {
		return Registration{}, fmt.Errorf("%w: %w", ErrFormat, err)
	}
	id, ok := parseID(j.ID)
	switch {
	case j.Format != registrationFormat:
		return Registration{}, fmt.Errorf("%w: format %d", ErrFormat, j.Format)
	case !ok, j.Name == "", len(j.Name) > MaxName, len(j.Peer) > MaxPeer, j.Min > j.Max, j.Stage > Leaving:
		return Registration{}, fmt.Errorf("%w: invalid ID, name, address, protocol range or stage", ErrFormat)
	}
	r := Registration{ID: id, Name: j.Name, Peer: j.Peer, Protocols: Protocols{Min: j.Min, Max: j.Max}, Stage: j.Stage, Rejoined: j.Rejoined}
	r.Renewal = j.Renewal
	r.Ignored = j.Ignored
	for key, result := range j.Probes {
		if id, ok = parseID(key); !ok {
			return Registration{}, fmt.Errorf("%w: invalid ID of a probed gateway", ErrFormat)
		}
		if r.Probes == nil {
			r.Probes = make(map[ID]string)
		}
		r.Probes[id] = result
	}
	return r, nil
}

func parseID(s string) (ID, bool) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(ID{}) {
		return ID{}, false
	}
	return ID(b), true
}
