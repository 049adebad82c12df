package shardbus

// Version is the shardbus release that this package belongs to.
const Version = "0.4.0"
