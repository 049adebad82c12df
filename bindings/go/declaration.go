package shardbus

// This file has what a worker declares for lib/wire/WORKERS.md.

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"sort"
	"strings"
)

var roleName = regexp.MustCompile(`^[\w.:-]+$`)

func describeProcess(config Config, addresses, slots int) map[string]any {
	host, _ := os.Hostname() // only a label, so it may be empty
	host = strings.ToValidUTF8(host[:min(len(host), 100)], "")
	return map[string]any{"id": fmt.Sprintf("%s:%d", host, os.Getpid()), "language": "go",
		"package": Version, "addresses": addresses, "max_pause_ms": millis(config.MaxPause),
		"slots": []int{slots}}
}

// declare completes a kind that already has the type's own handlers.
func (t *Type[S]) declare(k *kind) error {
	if t.OnDeadLetter != nil {
		if !k.durable() {
			return errors.New("OnDeadLetter needs a durable type; set Persistence")
		}
		if _, taken := k.handlers[deadLetterMethod]; taken {
			return fmt.Errorf("OnDeadLetter uses the method %s; rename yours", deadLetterMethod)
		}
		k.handlers[deadLetterMethod] = decodingHandler(readDeadLetter, t.OnDeadLetter)
		k.behaviour["on_dead_letter"] = deadLetterMethod
	}
	if err := t.declareSubscriptions(k); err != nil {
		return err
	}
	policies, err := t.policies(k.handlers)
	if err != nil {
		return err
	}
	k.needsWorkers = len(policies) > 0 || t.OnDeadLetter != nil
	k.behaviour["version"], k.behaviour["redelivery"] = k.version, policies
	if len(k.handlers) <= maxBatch {
		k.behaviour["handlers"] = sortedNames(k.handlers)
	}
	roles, err := joinRoles(t.Roles)
	k.hosted = []any{k.name, k.shards, "least-shards", roles, t.SpreadZones}
	return err
}

func (t *Type[S]) policies(handlers map[string]handler) ([]any, error) {
	policies := []any{}
	if t.Redelivery != nil {
		policy, err := t.Redelivery.encode("")
		if err != nil {
			return nil, fmt.Errorf("in Redelivery, %w", err)
		}
		policies = append(policies, policy)
	}
	for _, method := range sortedNames(t.MethodRedelivery) {
		if _, known := handlers[method]; !known || method == "" {
			return nil, fmt.Errorf("%q is in MethodRedelivery; name one of its methods", method)
		}
		policy, err := t.MethodRedelivery[method].encode(method)
		if err != nil {
			return nil, fmt.Errorf("in MethodRedelivery[%q], %w", method, err)
		}
		policies = append(policies, policy)
	}
	if len(policies) > maxBatch {
		return nil, fmt.Errorf("it has %d policies; use at most %d", len(policies), maxBatch)
	}
	return policies, nil
}

func joinRoles(roles []string) (string, error) {
	distinct := map[string]bool{}
	for _, role := range roles {
		if !roleName.MatchString(role) {
			return "", fmt.Errorf("%.80q is in Roles; use names made of A-Z a-z 0-9 . _ : -", role)
		}
		distinct[role] = true
	}
	joined := strings.Join(sortedNames(distinct), ",")
	if len(joined) > maxName {
		return "", fmt.Errorf("its Roles are %.80q; use at most %d bytes in all", joined, maxName)
	}
	return joined, nil
}

func sortedNames[V any](byName map[string]V) []string {
	names := make([]string, 0, len(byName))
	for name := range byName {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}
