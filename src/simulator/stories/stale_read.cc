// A read at ONE from a replica that missed a write, and a read at QUORUM that sees the write.
#include "simulator/stories/actor.h"
#include "simulator/stories/plays.h"

namespace asterism::simulation {

void play_stale_read(Stage& stage) {
  stage.form_cluster();
  const auto [near, middle, far] = stage.shuffled_nodes();
  Actor writer(stage, 0, near), reader(stage, 1, far);
  const int64_t first_price = stage.random().between(2, 9);
  const std::string old_price = std::to_string(first_price),
                    new_price = std::to_string(first_price + stage.random().between(1, 9));
  const auto write = [&](Consistency level, const std::string& price) {
    return writer.must(writer.cql(level, fmt::format("UPDATE shop.prices SET price = '{}' WHERE item = 'tea'", price)));
  };
  const auto read = [&](Consistency level) {
    const Reply reply = reader.must(reader.cql(level, "SELECT price FROM shop.prices WHERE item = 'tea'"));
    return reply.row.empty() ? "nothing" : reply.row[0];
  };
  writer.create_table("prices (item text PRIMARY KEY, price text)");
  write(Consistency::all, old_price);
  const std::string first = read(Consistency::all);
  stage.expect(first == old_price, "the first price reads as {}, not {}", first, old_price);

  stage.begin();
  stage.tell("Each of {} nodes has a replica of one row. All say that tea costs {}.", Stage::nodes, first);
  stage.cut(near, far);
  stage.tell("The link between {} and {} breaks. Both still reach {}.", stage.name(near), stage.name(far),
             stage.name(middle));
  const Reply written = write(Consistency::quorum, new_price);
  stage.tell("{} sets the price to {} through {}, at QUORUM. That is acknowledged after {}.", writer.name(), new_price,
             writer.node_name(), time_text(written.took));

  const std::string stale = read(Consistency::one);
  stage.expect(stale == old_price, "the read at ONE gave {}, not the stale {}", stale, old_price);
  stage.tell("{} reads through {} at ONE and gets {}: a stale read. This replica has missed the write.", reader.name(),
             reader.node_name(), stale);
  const std::string fresh = read(Consistency::quorum);
  stage.expect(fresh == new_price, "the read at QUORUM gave {}, although {} was acknowledged at QUORUM", fresh,
               new_price);
  stage.tell("{} reads through {} at QUORUM and gets {}: two replicas are compared, and the newer value wins.",
             reader.name(), reader.node_name(), fresh);
  const std::string repaired = read(Consistency::one);
  stage.expect(repaired == new_price, "after the read at QUORUM the replica still has {}", repaired);
  stage.tell("Now a read at ONE gets {} too: the read at QUORUM has repaired the replica on {}.", repaired,
             reader.node_name());

  stage.tell("Lesson: a read is sure to see a write only if the replicas of both overlap, as two majorities do.");
  stage.tell("Your choice: QUORUM for writes and reads is never stale; ONE is faster and needs only one replica.");
}

}  // namespace asterism::simulation
