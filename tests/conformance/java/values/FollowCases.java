package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;
import static io.shardbus.ScriptedNode.error;
import static io.shardbus.ScriptedNode.result;

import com.fasterxml.jackson.annotation.JsonTypeName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Following and reading the events of an entity. */
final class FollowCases {
  sealed interface Event {}

  record Said(int number) implements Event {}

  record Left(int number, Instant at) implements Event {}

  @JsonTypeName("Left")
  record OlderLeft(int number) {}

  static final class Room {
    int count;
  }

  private static Hosted roomOfThree() throws InterruptedException {
    Hosted room = new Hosted(name -> EntityType.of(name, Room::new)
        .state(Integer.class, self -> self.count, (self, count) -> self.count = count)
        .events(Event.class, (self, event) -> self.count++)
        .action("say", Integer.class, (self, context, count) -> {
          for (int index = 0; index < count; index++) {
            context.emit(new Said(self.count + 1));
          }
        })
        .action("leave", Void.class,
            (self, context, none) -> context.emit(new Left(self.count + 1, Instant.EPOCH)))
        .action("erase", Void.class, (self, context, none) -> context.erase()));
    equal("null", room.ask("say", 3));
    return room;
  }

  private static List<?> events(Hosted room, HistoryQuery query, Class<?> type) throws Exception {
    return result(room.entity().history(query, type)).stream().map(CommittedEvent::event).toList();
  }

  public static void followerKeepsTheOrderAndResumes() throws Exception {
    try (Hosted room = roomOfThree();
        var all = room.entity().follow(0, Event.class)) {
      room.ask("say", 600);
      room.ask("say", 600);
      for (int number = 1; number <= 1203; number++) {
        var raced = all.next();
        var item = raced.cancel(false) ? all.iterator().next() : raced.join();
        equal(List.of((long) number, new Said(number), 1),
            List.of(item.revision(), item.event(), item.version()));
      }
      String cursor = result(room.entity().follow("oldest", Event.class).next()).cursor();
      equal(2L, result(room.entity().follow(cursor, Event.class).next()).revision());
      equal(List.of(new Said(1203), new Said(1202)),
          events(room, HistoryQuery.before("now").limit(2), Event.class));
      var live = room.entity().follow("now", Event.class).next();
      while (!live.isDone()) {
        room.ask("say", 1);
      }
      equal(true, result(live).revision() > 1203);
    }
  }

  public static void followerOutlastsTimeoutButNotCloseOrLostPosition() throws Exception {
    try (Hosted room = roomOfThree()) {
      var follower = room.entity().follow(3, Event.class);
      contains("Timeout", follower.next().orTimeout(20, TimeUnit.MILLISECONDS)
          .handle((item, e) -> String.valueOf(e)).join());
      room.ask("say", 3);
      equal(4L, result(follower.next()).revision());
      follower.close();
      equal(ErrorCode.CANCELLED, error(follower.next()).code());
      equal(false, follower.iterator().hasNext());
      room.ask("erase", null);
      for (var bad : Map.of(1, ErrorCode.HISTORY_EXPIRED, 99, ErrorCode.HISTORY_CHANGED,
          -1, ErrorCode.INVALID_ARGUMENT).entrySet()) {
        var lost = room.entity().follow(bad.getKey(), Event.class);
        equal(bad.getValue(), error(lost.next()).code());
        equal(bad.getValue(), error(lost.next()).code());
      }
      equal(ErrorCode.INVALID_ARGUMENT,
          error(room.entity().history(HistoryQuery.after(0).limit(-1), Event.class)).code());
    }
  }

  public static void followerTellsKindsApartAndPassesMisfit() throws Exception {
    try (Hosted room = roomOfThree();
        var older = room.entity().follow(2, OlderLeft.class)) {
      room.ask("leave", null);
      equal(List.of(new Said(3), new Left(4, Instant.EPOCH)),
          events(room, HistoryQuery.after(2), Event.class));
      equal(List.of(Map.of("$type", "Said", "number", 1)),
          events(room, HistoryQuery.before(2), Object.class));
      ShardbusException misfit = error(older.next());
      equal(ErrorCode.DECODE_FAILED, misfit.code());
      contains("event 3", misfit.text());
      equal(new OlderLeft(4), result(older.next()).event());
    }
  }

  public static void followerEndsAtOldNodeAndWithItsClient() throws Exception {
    EntityRef room;
    try (ScriptedNode node = new ScriptedNode()) {
      room = node.client(100, "enqueue").entity("t", "");
      var first = room.follow(0, Event.class).next();
      node.first.refuse(node.first.expect(Wire.ASK), ErrorCode.INVALID_ARGUMENT, "");
      equal(ErrorCode.VERSION_MISMATCH, error(first).code());
      equal(ErrorCode.TIMEOUT, error(room.withTimeout(Duration.ofMillis(20))
          .history(HistoryQuery.after(0), Event.class)).code());
    }
    equal(ErrorCode.STOPPED, error(room.follow(0, Event.class).next()).code());
  }
}
