//go:build library

package main

import _ "sqsgate/topicclient"
