"""Threads, event loops, and the waits between them. Nothing here touches a socket."""
