package codec

import "strings"

// LibraryProgram is the part before the first slash in the producer IDs of package topicclient.
const LibraryProgram = "topicclient"

// IsLibraryWrite reports whether package topicclient has written the record, judging by its producer ID.
func IsLibraryWrite(r Record) bool { return strings.HasPrefix(r.ProducerID, LibraryProgram+"/") }
