// Both sides of a partition write one row, and the replicas merge it column by column.
#include <fmt/ranges.h>

#include "simulator/stories/actor.h"
#include "simulator/stories/plays.h"

namespace asterism::simulation {
namespace {

using Profile = std::vector<std::string>;  // mail, city and phone

Profile read_profile(Actor& actor) {
  return actor.must(actor.cql(Consistency::one, "SELECT mail, city, phone FROM shop.users WHERE name = 'ada'")).row;
}

std::string profile_text(const Profile& profile) {
  if (profile.size() != 3) return "no row";
  return fmt::format("mail {}, city {}, phone {}", profile[0], profile[1], profile[2]);
}

void update_profile(Stage& stage, Actor& actor, std::string_view changes) {
  actor.must(actor.cql(Consistency::one, fmt::format("UPDATE shop.users SET {} WHERE name = 'ada'", changes)));
  stage.tell("{} sets {} through {}, at ONE. That is acknowledged.", actor.name(), changes, actor.node_name());
}

void expect_profile(Stage& stage, Actor& actor, const Profile& expected) {
  const Profile seen = read_profile(actor);
  stage.expect(seen == expected, "{} has {}, not {}", actor.node_name(), profile_text(seen), profile_text(expected));
  stage.tell("{} has {}.", actor.node_name(), profile_text(seen));
}

}  // namespace

void play_conflicting_writes(Stage& stage) {
  // Hints alone must deliver the missed writes: a repair would do it too, at a time that depends on the shard.
  stage.tuning().repair_pause = 1h;
  stage.form_cluster();
  const auto [first, second, third] = stage.shuffled_nodes();
  const size_t alone = stage.random().chance(0.5) ? first : second;
  Actor early(stage, 0, first), late(stage, 1, second), witness(stage, 0, third);
  early.create_table("users (name text PRIMARY KEY, mail text, city text, phone text)");
  early.must(early.cql(Consistency::all,
                       "INSERT INTO shop.users (name, mail, city, phone) VALUES ('ada', 'ada@old', 'London', '111')"));
  const Profile original = read_profile(late);
  stage.expect(read_profile(witness) == original, "the replicas differ before the partition");

  stage.begin();
  stage.tell("Each of {} nodes has a replica of Ada's row: {}.", Stage::nodes, profile_text(original));
  stage.cut_off(alone);
  stage.tell("The nodes have noticed a partition: {} is cut off from the other nodes.", stage.name(alone));
  update_profile(stage, early, "mail = 'ada@new', city = 'Paris'");
  stage.pause(stage.random().between(100, 900) * 1ms);
  update_profile(stage, late, "city = 'Turin', phone = '222'");
  expect_profile(stage, early, {"ada@new", "Paris", "111"});
  expect_profile(stage, late, {"ada@old", "Turin", "222"});

  stage.heal();
  stage.tell("The partition heals. Each side has kept its write for the other, as a hint.");
  const Instant healed = stage.now();
  Profile merged;
  stage.poll("the replicas becoming equal", 200ms, [&] {
    merged = read_profile(early);
    return read_profile(late) == merged && read_profile(witness) == merged;
  });
  if (!stage.expect(merged == Profile{"ada@new", "Turin", "222"}, "the row has merged to {}", profile_text(merged)))
    return;
  stage.tell("After {} every replica has {}.", time_text(stage.now() - healed), profile_text(merged));
  stage.tell("The new mail and the new phone both stay. The later city, {}, has replaced the other without an error.",
             merged[1]);

  stage.tell("Lesson: replicas merge column by column, and in each column the last write wins.");
  stage.tell("Your choice: UPDATE … IF city = … notices a conflict, but needs a majority of the replicas.");
}

}  // namespace asterism::simulation
