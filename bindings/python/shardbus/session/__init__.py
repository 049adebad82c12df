"""Connections to nodes: sockets, handshakes, credit and routes."""
