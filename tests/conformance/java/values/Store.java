package io.shardbus;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** Commits and recovers the state of a type through its journal, as a node would have it do. */
final class Store<S> {
  private final Storage<AtomicReference<S>> storage;

  Store(EntityType<AtomicReference<S>> type, Consumer<ObjectMapper> customizer) {
    storage = new Storage<>(type.seal(), customizer);
  }

  static <S> EntityType<AtomicReference<S>> type(Class<S> state, S initial) {
    return EntityType.of("test", () -> new AtomicReference<>(initial))
        .state(state, AtomicReference::get, AtomicReference::set);
  }

  static <S> Store<S> of(EntityType<AtomicReference<S>> type) {
    return new Store<>(type, mapper -> {});
  }

  static <S> Store<S> of(Class<S> state) {
    return of(type(state, null).durable());
  }

  @SuppressWarnings("unchecked")
  static <S> S roundTrip(S state) {
    Store<S> store = of((Class<S>) state.getClass());
    return store.recover(store.commit(state));
  }

  byte[] commit(S state) {
    AtomicReference<S> entity = storage.type.factory.get();
    Journal<?> journal = load(entity, null, List.of());
    entity.set(state);
    if (!storage.type.durable) {
      return journal.saveForMove();
    }
    Changes changes = new Changes();
    journal.commit(changes);
    return changes.state;
  }

  byte[] emit(Object event) {
    Changes changes = new Changes();
    Journal<?> journal = load(storage.type.factory.get(), null, List.of());
    journal.emit(event, changes);
    journal.commit(changes);
    return changes.events.get(0);
  }

  /** The data has version 1. */
  S recover(byte[] state, byte[]... events) {
    AtomicReference<S> entity = storage.type.factory.get();
    load(entity, state, Arrays.stream(events).map(event -> List.of(1, event)).toList());
    return entity.get();
  }

  Journal<?> load(AtomicReference<S> entity, byte[] state, List<?> events) {
    Journal<AtomicReference<S>> journal = new Journal<>(storage);
    journal.load(entity, storage.type.durable ? Wire.array(0, 0, 1, state, events) : state);
    return journal;
  }
}
