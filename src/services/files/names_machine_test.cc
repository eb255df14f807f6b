#include "services/files/names_machine.h"

#include "engine/storage/test_rig.h"
#include "services/files/files.h"

namespace asterism {
namespace names_machine_test {

using files::proto::Answer;
using files::proto::Question;
using files::proto::Step;

/// One replica, to which steps come as from a log.
class NamesMachineTest : public testing::Test {
 protected:
  NamesMachineTest() {
    rig.run([](TestRig& on, std::unique_ptr<StateStore>& store) -> Task<void> {
      store = must(co_await StateStore::open(on.disk(), on.executor(), KeyValueStore::Options()));
    }(rig, store));
    machine = std::make_unique<NamesMachine>(*store, ShardId{1});
    machine->stored_map()->begin();
  }

  Result<Answer> take(const std::string& path, Step step, const std::string& user = "ann") {
    step.set_path(path);
    step.mutable_caller()->set_user(user);
    step.mutable_caller()->set_now_us(now.us);
    step.mutable_caller()->set_format(format);
    group::Entry entry;
    entry.index = {++index};
    entry.payload = group::StoredMachine::encode({index, 0}, step.SerializeAsString());
    TRY(const Bytes bytes, machine->apply(entry));
    return parse(bytes);
  }
  Result<Answer> open(const std::string& path) {
    Question question;
    question.set_path(path);
    question.mutable_caller()->set_user("ann");
    question.set_open(true);
    TRY(const Bytes bytes, machine->answer(question.SerializeAsString()));
    return parse(bytes);
  }
  static Answer parse(const Bytes& bytes) {
    Answer answer;
    EXPECT_TRUE(answer.ParseFromString(bytes));
    return answer;
  }
  Result<Answer> create(const std::string& path, uint64_t writer, bool replace = false) {
    Step step;
    step.mutable_create()->set_mode(0644);
    step.mutable_create()->set_writer(writer);
    step.mutable_create()->set_replace(replace);
    return take(path, step);
  }
  static Step write(uint64_t file, uint64_t writer, uint64_t piece = 0, bool close = false) {
    Step step;
    step.mutable_write()->set_file(file);
    step.mutable_write()->set_writer(writer);
    step.mutable_write()->set_close(close);
    if (piece == 0) return step;
    auto& added = *step.mutable_write()->add_pieces();
    added.set_id(piece);
    added.set_bytes(100);
    added.set_copies(2);
    added.add_nodes(1);
    return step;
  }

  TestRig rig;
  std::unique_ptr<StateStore> store;
  std::unique_ptr<NamesMachine> machine;
  WallTime now{1'000'000};
  uint32_t format = Names::steps_format;
  uint64_t index = 0;
};

TEST_F(NamesMachineTest, TheRootBelongsToAll) {
  ASSERT_TRUE(create("/f", 1));
  Step remove;
  remove.mutable_remove();
  EXPECT_EQ(take("/f", remove, "bob").error().code, ErrorCode::unauthorized);
  EXPECT_TRUE(take("/f", remove));
}

TEST_F(NamesMachineTest, ACreateAnswersWithTheStoredEntry) {
  for (const uint8_t each : {Names::first_format, Names::steps_format, Names::clones_format}) {
    format = each;
    // The first one creates the file and its directory, and the others replace the file.
    for (const uint32_t copies : {0, 2, 0}) {
      const std::string path = fmt::format("/{}/f", format);
      Step step;
      step.mutable_create()->set_mode(0644);
      step.mutable_create()->set_writer(1);
      step.mutable_create()->set_parents(true);
      step.mutable_create()->set_replace(true);
      step.mutable_create()->set_copies(copies);
      const Names::Entry created = from_proto(take(path, step).value().entries(0));
      ASSERT_TRUE(take(path, write(created.id, 1, 0, true)));
      EXPECT_EQ(created, from_proto(open(path).value().entries(0)));
    }
  }
}

TEST_F(NamesMachineTest, AFileHasOneWriter) {
  const uint64_t file = create("/f", 1)->entries(0).id();
  EXPECT_EQ(create("/f", 2, true).error().code, ErrorCode::already_exists);
  Step append;
  append.mutable_append()->set_writer(2);
  EXPECT_EQ(take("/f", append).error().code, ErrorCode::already_exists);
  EXPECT_EQ(take("/f", write(file, 2, 7)).error().code, ErrorCode::closed);
  ASSERT_TRUE(take("/f", write(file, 1, 7)));

  now.us += FileWriter::lease / 1us;
  ASSERT_TRUE(take("/f", append)) << "nobody heard of the first one";
  EXPECT_EQ(take("/f", write(file, 1, 8)).error().code, ErrorCode::closed);
  ASSERT_TRUE(take("/f", write(file, 2, 9, true)));
  EXPECT_EQ(take("/f", write(file, 2, 10)).error().code, ErrorCode::closed) << "it is closed";

  const auto opened = open("/f");
  EXPECT_EQ(opened->entries(0).bytes(), 200u);
  ASSERT_EQ(opened->pieces_size(), 2);
  EXPECT_EQ(opened->pieces(0).id(), 7u);
  EXPECT_EQ(opened->pieces(1).id(), 9u);
  EXPECT_EQ(opened->pieces(1).nodes(0), 1u);
  EXPECT_EQ(*machine->places().lacking({}, 10), (std::vector<PiecePlaces::Lacking>{{1, 7}, {1, 9}}));
}

TEST_F(NamesMachineTest, ALeaseInAReplacedMapHolds) {
  const uint64_t file = create("/f", 1)->entries(0).id();
  ASSERT_TRUE(take("/f", write(file, 1, 0, true)));
  ASSERT_TRUE(FileLeases(*machine->stored_map()).put(file, {.writer = 2, .until = {now.us + 1}}));
  ASSERT_TRUE(machine->restore({}));
  EXPECT_EQ(open("/f")->entries(0).writer(), 2u);
}

TEST_F(NamesMachineTest, WhoeverWritesAFileThatIsGoneHearsIt) {
  const uint64_t file = create("/f", 1)->entries(0).id();
  Step rename;
  rename.mutable_rename()->set_to("/g");
  ASSERT_TRUE(take("/f", rename));
  EXPECT_EQ(take("/f", write(file, 1, 7)).error().code, ErrorCode::closed);
  ASSERT_TRUE(create("/f", 2));
  EXPECT_EQ(take("/f", write(file, 1, 7)).error().code, ErrorCode::closed);
}

TEST_F(NamesMachineTest, AReplacedFileIsAnotherOneAndItsWriterFails) {
  format = Names::blocks_format;
  const uint64_t file = create("/f", 1)->entries(0).id();
  ASSERT_TRUE(take("/f", write(file, 1, 7)));
  EXPECT_TRUE(Names::is_being_written(create("/f", 2).error()));
  Step link, mode, replace;
  link.mutable_link()->set_to("/g");
  ASSERT_TRUE(take("/f", link));
  replace.mutable_create()->set_replace(true);
  replace.mutable_create()->set_mode(0600);
  replace.mutable_create()->set_block_bytes(4096);
  EXPECT_EQ(take("/f", replace, "bob").error().code, ErrorCode::unauthorized);
  mode.set_set_mode(0666);
  ASSERT_TRUE(take("/f", mode));
  const auto made = take("/f", replace, "bob")->entries(0);
  EXPECT_EQ(std::tuple(made.owner(), made.mode(), made.bytes(), made.block_bytes()),
            std::tuple("bob", 0600u, 0u, 4096u));
  EXPECT_EQ(open("/g")->entries(0).bytes(), 100u) << "its other name keeps it";
  ASSERT_TRUE(take("/g", replace));
  EXPECT_EQ(take("/f", write(file, 1, 8)).error().code, ErrorCode::closed);
  EXPECT_EQ(machine->names().released(10)->size(), 1u);
}

TEST_F(NamesMachineTest, AWriterFollowsItsRenamedFile) {
  format = Names::blocks_format;
  const uint64_t file = create("/f", 1)->entries(0).id();
  Step rename;
  rename.mutable_rename()->set_to("/g");
  ASSERT_TRUE(take("/f", rename));
  ASSERT_TRUE(create("/f", 2));
  ASSERT_TRUE(take("/f", write(file, 1, 7)));
  EXPECT_EQ(open("/g")->entries(0).bytes(), 100u);
  EXPECT_EQ(open("/f")->entries(0).bytes(), 0u);
}

TEST_F(NamesMachineTest, NoBlockSizeIsStoredWhileOlderNodesAreMembers) {
  Step step;
  step.mutable_create()->set_block_bytes(4096);
  EXPECT_EQ(take("/f", step)->entries(0).block_bytes(), 0u);
}

TEST_F(NamesMachineTest, SmallContentsGiveWayToPieces) {
  const uint64_t file = create("/f", 1)->entries(0).id();
  Step small = write(file, 1, 0, true);
  small.mutable_write()->set_small("text");
  ASSERT_TRUE(take("/f", small));
  EXPECT_EQ(open("/f")->pieces(0).data(), "text");
  Step append;
  append.mutable_append()->set_writer(2);
  EXPECT_EQ(take("/f", append)->small(), "text");
  ASSERT_TRUE(take("/f", write(file, 2, 7, true)));
  EXPECT_EQ(open("/f")->pieces_size(), 1);
  EXPECT_EQ(open("/f")->entries(0).bytes(), 100u);

  Step truncate;
  truncate.mutable_truncate()->set_bytes(40);
  ASSERT_TRUE(take("/f", truncate));
  EXPECT_EQ(open("/f")->pieces(0).bytes(), 40u);
  truncate.mutable_truncate()->set_bytes(41);
  EXPECT_EQ(take("/f", truncate).error().code, ErrorCode::invalid_argument);
  truncate.mutable_truncate()->set_bytes(0);
  ASSERT_TRUE(take("/f", truncate));
  EXPECT_EQ(machine->names().released(10)->size(), 1u);
}

TEST_F(NamesMachineTest, EditsPutBytesAnywhere) {
  const uint64_t file = create("/f", 1)->entries(0).id();
  const auto edit = [&](std::initializer_list<uint64_t> ranges, const Bytes& data, uint64_t piece = 0) {
    Step step;
    for (const uint64_t each : ranges) step.mutable_edit()->add_ranges(each);
    step.mutable_edit()->set_data(data);
    if (piece == 0) return step;
    step.mutable_edit()->mutable_piece()->set_id(piece);
    step.mutable_edit()->mutable_piece()->set_bytes(100);
    step.mutable_edit()->mutable_piece()->set_copies(2);
    return step;
  };
  EXPECT_EQ(take("/f", edit({0, 2}, "ab")).error().code, ErrorCode::already_exists) << "somebody writes it";
  ASSERT_TRUE(take("/f", write(file, 1, 7, true)));
  EXPECT_EQ(take("/f", edit({0, 2}, "ab"), "bob").error().code, ErrorCode::unauthorized);
  ASSERT_TRUE(take("/f", edit({10, 2, 150, 3}, "abcde")));
  auto opened = open("/f");
  ASSERT_EQ(opened->pieces_size(), 5) << "the piece around two bytes, zeros, three bytes";
  EXPECT_EQ(opened->pieces(1).data(), "ab");
  EXPECT_EQ(opened->pieces(2).begin(), 12u);
  EXPECT_EQ(opened->pieces(3).bytes(), 50u);
  EXPECT_EQ(opened->entries(0).bytes(), 153u);

  Step late = edit({0, 100}, "", 8);
  late.mutable_edit()->set_version(opened->entries(0).version() - 1);
  EXPECT_EQ(take("/f", late).error().code, ErrorCode::closed);
  EXPECT_TRUE(machine->names().released(10)->empty());
  late.mutable_edit()->set_version(opened->entries(0).version());
  ASSERT_TRUE(take("/f", late));
  EXPECT_EQ(machine->names().released(10)->front().id, 7u) << "nothing of it is left";
  for (const auto& bad : {edit({5, 2, 6, 1}, "abc"), edit({0, 4}, "abc")})
    EXPECT_EQ(take("/f", bad).error().code, ErrorCode::invalid_argument);
}

TEST_F(NamesMachineTest, AFileWithTwoNamesHasOneWriter) {
  const uint64_t file = create("/f", 1)->entries(0).id();
  Step link;
  link.mutable_link()->set_to("/g");
  format = 0;
  EXPECT_EQ(take("/f", link).error().code, ErrorCode::unsupported) << "asked by a node that knows of older ones";
  format = Names::links_format;
  EXPECT_EQ(take("/f", link)->entries(0).links(), 2u);
  Step append;
  append.mutable_append()->set_writer(2);
  EXPECT_EQ(take("/g", append).error().code, ErrorCode::already_exists);
  ASSERT_TRUE(take("/f", write(file, 1, 7, true)));
  EXPECT_EQ(open("/g")->entries(0).bytes(), 100u);
}

TEST_F(NamesMachineTest, ADirectoryIsCountedBeforeItComesToAQuota) {
  Step directory, quota, make, rename;
  directory.mutable_make_directory()->set_mode(0777);
  for (const char* path : {"/large", "/limited"}) ASSERT_TRUE(take(path, directory));
  make.mutable_make()->set_kind(static_cast<uint32_t>(Names::Kind::file));
  for (size_t i = 0; i < Names::counted_at_once; ++i) ASSERT_TRUE(take(fmt::format("/large/{}", i), make));
  quota.mutable_set_quota()->set_names_max(Names::counted_at_once + 2);
  EXPECT_EQ(take("/limited", quota).error().code, ErrorCode::unauthorized);
  quota.mutable_caller()->set_administrator(true);
  const auto limited = take("/limited", quota);
  ASSERT_TRUE(limited) << limited.error().to_string();
  EXPECT_FALSE(limited->counting());

  rename.mutable_rename()->set_to("/limited/large");
  int portions = 0;
  while (take("/large", rename)->counting()) ASSERT_LT(++portions, 5);
  EXPECT_EQ(portions, 2);
  const Names::Caller root{.user = "root", .groups = {}, .administrator = true, .now = now};
  EXPECT_EQ(machine->names().quota(root, "/limited")->names, Names::counted_at_once + 2);
  EXPECT_EQ(take("/limited/new", make).error().code, ErrorCode::no_space);
}

TEST_F(NamesMachineTest, TidiesOnlyWhatHasEnded) {
  ASSERT_TRUE(create("/f", 1));
  EXPECT_FALSE(*machine->untidy(now));
  now.us += FileWriter::lease / 1us;
  EXPECT_TRUE(*machine->untidy(now));
  Step tidy;
  tidy.mutable_tidy();
  ASSERT_TRUE(take("", tidy));
  EXPECT_FALSE(*machine->untidy(now));
}

}  // namespace names_machine_test
}  // namespace asterism
