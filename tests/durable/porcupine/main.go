// Checks a history of registers for linearizability. It reads a JSON array of operations from stdin
// and prints Porcupine's verdict for each key, as a JSON object: Ok, Illegal or Unknown.
package main

import (
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Key   string
	Write bool
	Value int64 // written or read; a register starts at 0
	Began int64
	Ended int64
}

var register = porcupine.Model{
	Init: func() interface{} { return int64(0) },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		op := input.(operation)
		return op.Write || op.Value == state.(int64), op.Value
	},
}

func main() {
	var history []operation
	decoder := json.NewDecoder(os.Stdin)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&history); err != nil {
		log.Fatal(err)
	}
	byKey := map[string][]porcupine.Operation{}
	for _, op := range history {
		byKey[op.Key] = append(byKey[op.Key],
			porcupine.Operation{Input: op, Call: op.Began, Return: op.Ended})
	}
	verdicts := map[string]porcupine.CheckResult{}
	for key, operations := range byKey {
		verdicts[key] = porcupine.CheckOperationsTimeout(register, operations, time.Minute)
	}
	if err := json.NewEncoder(os.Stdout).Encode(verdicts); err != nil {
		log.Fatal(err)
	}
}
