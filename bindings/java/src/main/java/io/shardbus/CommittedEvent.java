package io.shardbus;

import java.time.Instant;

/**
 * An event as it was stored.
 *
 * @param cursor to continue from; unlike a revision, it reveals a changed history
 * @param time of the commit, by the store's clock
 * @param version of the type when the event was stored; no upgrade is applied
 */
public record CommittedEvent<E>(long revision, E event, String cursor, Instant time, int version) {}
