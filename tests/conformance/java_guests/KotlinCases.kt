@file:JvmName("KotlinCases")

package io.shardbus

import com.fasterxml.jackson.module.kotlin.registerKotlinModule

sealed interface Status
object Open : Status
data object Closed : Status
private object Hidden : Status
data class Held(val by: String = "") : Status {
  companion object Nobody : Status
}

sealed class Level(val rank: Int)
object High : Level(2)

sealed class Counted(var count: Int = 0)
object Visits : Counted()

object Alone

data class Door(
  val status: Status = Open,
  val history: List<Status> = emptyList(),
  val seen: Set<Status> = emptySet(),
  val counts: Map<Status, Int> = emptyMap(),
  val level: Level = High,
  val alone: Alone = Alone,
  val unit: Unit = Unit,
)

data class WithoutDefaults(val status: Status, val count: Int)

private val all = listOf(Open, Closed, Hidden, Held, Held("ann"))

fun objectsInAStateComeBackEqual() {
  for (door in listOf(Door(), Door(Closed, all, all.toSet(), all.associateWith { 1 }))) {
    Cases.equal(door, Store.roundTrip(door))
  }
}

fun anObjectIsAWholeState() {
  val store = Store.of(Status::class.java)
  all.forEach { Cases.equal(it, store.recover(store.commit(it))) }
  check(Store.roundTrip(Closed) === Closed)
}

fun objectsInAMessageComeBackEqual() {
  val codec = Codec(Codec.UNCHANGED)
  val door = Door(Open, all)
  Cases.equal(door, codec.decode(codec.encode(door), Door::class.java))
}

fun anObjectThatCanChangeKeepsItsStoredContent() {
  val store = Store.of(Counted::class.java)
  Visits.count = 3
  val stored = Logged().use { log ->
    store.commit(Visits).also { log.expect(1, "Visits comes back as a copy") }
  }
  Visits.count = 0
  Cases.equal(3, store.recover(stored).count)
  Cases.equal(0, Visits.count)
}

fun aClassWithoutDefaultsIsToldOfTheModule() {
  Cases.refused("jackson-module-kotlin") { Store.roundTrip(WithoutDefaults(Open, 1)) }
}

fun theModuleWorks() {
  val type = Store.type(WithoutDefaults::class.java, null).durable()
  val store = Store(type) { it.registerKotlinModule() }
  for (state in all.map { WithoutDefaults(it, 1) }) {
    Cases.equal(state, store.recover(store.commit(state)))
  }
}
