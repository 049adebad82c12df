module runner

go 1.27

require (
	github.com/google/uuid v1.6.0
	github.com/pebbe/zmq4 v1.4.0
	github.com/shopspring/decimal v1.6.0
	github.com/vmihailenco/msgpack/v5 v5.4.1
	shardbus v0.0.0
)

require github.com/vmihailenco/tagparser/v2 v2.0.0 // indirect

replace shardbus => ../../../bindings/go
