package testserver

import (
	"cmp"

	"sqsgate/topicd"
)

// Profile is the kind of cluster that tests run on unless they choose another.
const Profile = topicd.ProfileNewest

// New is topicd.New with Profile as the default of o.Profile.
func New(o topicd.Options) (*topicd.Server, error) {
	o.Profile = cmp.Or(o.Profile, Profile)
	return topicd.New(o)
}
