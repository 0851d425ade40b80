package coordination

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// The first byte of a record's key. Each kind refers only to kinds before it. The layout is in topicd/store/FORMAT.md.
const (
	kindCounters  = 0x01
	kindSession   = 0x02
	kindSemaphore = 0x03
	kindHold      = 0x04
)

// numberedKeyLen is the length of a kind and the number that follows it.
const numberedKeyLen = 1 + 8

func sessionKey(s *session) []byte { return binary.BigEndian.AppendUint64([]byte{kindSession}, s.id) }

func semaphoreKey(sem *semaphore) []byte { return append([]byte{kindSemaphore}, sem.name...) }

func holdKey(h *hold) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{kindHold}, h.order), h.semaphore.name...)
}

func (n *Node) storeCounters() { n.store([]byte{kindCounters}, nil, n.lastSession, n.lastOrder) }

func (n *Node) storeSession(s *session) {
	n.store(sessionKey(s), append(bytes.Clone(s.key), s.description...), uint64(s.timeout.Milliseconds()), uint64(len(s.key)))
}

func (n *Node) storeSemaphore(sem *semaphore) {
	var ephemeral uint64
	if sem.ephemeral {
		ephemeral = 1
	}
	n.store(semaphoreKey(sem), sem.data, sem.limit, ephemeral)
}

func (n *Node) storeHold(h *hold) { n.store(holdKey(h), h.data, h.session.id, h.count, h.timeoutMs) }

// store writes a record whose value is the numbers followed by the data.
func (n *Node) store(key, data []byte, numbers ...uint64) {
	var value []byte
	for _, number := range numbers {
		value = binary.AppendUvarint(value, number)
	}
	n.effects.Changes = append(n.effects.Changes, Change{key, append(value, data...)})
}

func (n *Node) erase(key []byte) { n.effects.Changes = append(n.effects.Changes, Change{Key: key}) }

// Load adds a stored record to a new node. Records must come in the order of their keys, and Restart must follow
// the last one. Load keeps neither slice, and accepts more than the budget allows.
func (n *Node) Load(key, value []byte) error {
	var err error
	switch {
	case len(key) == 1 && key[0] == kindCounters:
		_, err = decode(value, &n.lastSession, &n.lastOrder)
	case len(key) == numberedKeyLen && key[0] == kindSession:
		err = n.loadSession(binary.BigEndian.Uint64(key[1:]), value)
	case len(key) >= 1 && key[0] == kindSemaphore:
		err = n.loadSemaphore(string(key[1:]), value)
	case len(key) >= numberedKeyLen && key[0] == kindHold:
		err = n.loadHold(binary.BigEndian.Uint64(key[1:]), string(key[numberedKeyLen:]), value)
	default:
		err = errors.New("unknown key")
	}
	if err != nil {
		return fmt.Errorf("record %x: %w", key, err)
	}
	return nil
}

func (n *Node) loadSession(id uint64, value []byte) error {
	var timeoutMs, keyLen uint64
	rest, err := decode(value, &timeoutMs, &keyLen)
	if err != nil {
		return err
	}
	if keyLen > uint64(len(rest)) || id == 0 || id > n.lastSession {
		return errors.New("invalid session")
	}
	n.configure(n.addSession(id, bytes.Clone(rest[:keyLen])), millis(timeoutMs), string(rest[keyLen:]))
	return nil
}

func (n *Node) loadSemaphore(name string, value []byte) error {
	var limit, ephemeral uint64
	data, err := decode(value, &limit, &ephemeral)
	if err != nil {
		return err
	}
	n.addSemaphore(&semaphore{name: name, data: bytes.Clone(data), limit: limit, ephemeral: ephemeral != 0})
	return nil
}

func (n *Node) loadHold(order uint64, name string, value []byte) error {
	var id, count, timeoutMs uint64
	data, err := decode(value, &id, &count, &timeoutMs)
	if err != nil {
		return err
	}
	s := n.sessions[id]
	sem := n.semaphores[name]
	known := s != nil && sem != nil
	if !known || s.holds[name] != nil || order > n.lastOrder {
		return fmt.Errorf("invalid hold of semaphore %q by session %d", name, id)
	}
	h := n.addHold(s, sem, order)
	h.count = count
	h.timeoutMs = timeoutMs
	n.setData(h, data)
	n.grant(sem)
	return nil
}

// decode reads the numbers at the start of a value and returns the rest.
func decode(value []byte, numbers ...*uint64) ([]byte, error) {
	for _, number := range numbers {
		v, size := binary.Uvarint(value)
		if size <= 0 {
			return nil, errors.New("truncated value")
		}
		*number = v
		value = value[size:]
	}
	return value, nil
}
