package shardbus

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var keyLine = regexp.MustCompile(
	`(?m)^\s*(public|secret)-key\s*=\s*["']?([0-9a-zA-Z.:+=^!/*?&<>()\[\]{}@%$#-]{40})["']?\s*$`)

// certificate holds CURVE keys in Z85.
type certificate struct{ public, secret string }

func readCertificate(path string) (certificate, *Error) {
	var keys certificate
	text, err := os.ReadFile(path)
	if err != nil {
		return keys, fail(ErrInvalidArgument, "cannot read a key: %v", err).because(err)
	}
	for _, match := range keyLine.FindAllStringSubmatch(string(text), -1) {
		if match[1] == "public" {
			keys.public = match[2]
		} else {
			keys.secret = match[2]
		}
	}
	if keys.public == "" {
		return keys, fail(ErrInvalidArgument,
			"%s is not a ZeroMQ certificate; make one with shardbusctl keygen", path)
	}
	return keys, nil
}

func readServerKey(path string) (string, *Error) {
	keys, err := readCertificate(path)
	if err == nil && keys.secret != "" {
		err = fail(ErrInvalidArgument,
			"%s is a secret certificate; give the node's public .key file", path)
	}
	return keys.public, err
}

// readServerKeys reads one certificate, or all *.key files of a folder.
func readServerKeys(path string) ([]string, *Error) {
	entries, notFolder := os.ReadDir(path)
	if notFolder != nil {
		key, err := readServerKey(path)
		return []string{key}, err
	}
	var found []string
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".key") {
			key, err := readServerKey(filepath.Join(path, entry.Name()))
			if err != nil {
				return nil, err
			}
			found = append(found, key)
		}
	}
	if len(found) == 0 {
		return nil, fail(ErrInvalidArgument, "%s has no *.key file; add the node's key", path)
	}
	return found, nil
}

// keyring has the keys of a client or worker. Without CURVE, it has one empty server key.
type keyring struct {
	own     certificate
	path    string
	servers []string
}

func loadKeyring(clientKey, serverKey string) (keys keyring, err *Error) {
	if clientKey == "" && serverKey == "" {
		return keyring{servers: []string{""}}, nil
	}
	if clientKey == "" || serverKey == "" {
		return keys, fail(ErrInvalidArgument, "set both ClientKey and ServerKey, or neither")
	}
	if keys.own, err = readCertificate(clientKey); err != nil {
		return keys, err
	}
	if keys.own.secret == "" {
		return keys, fail(ErrInvalidArgument,
			"ClientKey %s has no secret key; use the .key_secret file", clientKey)
	}
	keys.path = serverKey
	keys.servers, err = readServerKeys(serverKey)
	return keys, err
}

// reload picks up rotated server keys. A file that is being replaced leaves the old ones in use.
func (k *keyring) reload() {
	if k.path == "" {
		return
	}
	if servers, err := readServerKeys(k.path); err == nil {
		k.servers = servers
	}
}
