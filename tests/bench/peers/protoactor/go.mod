module peer

go 1.27

require (
	github.com/asynkron/protoactor-go v0.0.0-20240822202345-3c0e61ca19c9
	github.com/golang/protobuf v1.5.4
)
