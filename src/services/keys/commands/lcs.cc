// LCS: the longest common subsequence of two strings.
#include "engine/base/work.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::lcs {

namespace {

/// The lengths of the longest common subsequences of all pairs of prefixes.
class Lengths {
 public:
  Lengths(BytesView first, BytesView second) : columns_(second.size() + 1) {
    // Row by row, since even clearing a hundred MiB takes long.
    cells_.reserve((first.size() + 1) * columns_);
    cells_.resize(columns_);
    for (size_t i = 1; i <= first.size(); ++i) {
      spend_work(1 + columns_ / 32);
      cells_.resize(cells_.size() + columns_);
      for (size_t j = 1; j <= second.size(); ++j)
        cells_[i * columns_ + j] =
            first[i - 1] == second[j - 1] ? at(i - 1, j - 1) + 1 : std::max(at(i - 1, j), at(i, j - 1));
    }
  }
  uint32_t at(size_t i, size_t j) const { return cells_[i * columns_ + j]; }

 private:
  size_t columns_;
  std::vector<uint32_t> cells_;
};

/// Bytes that follow one another in both strings.
struct Match {
  size_t in_first = 0, in_second = 0, length = 0;
};

/// The last first.
std::vector<Match> find_matches(BytesView first, BytesView second) {
  const Lengths lengths(first, second);
  std::vector<Match> matches;
  for (size_t i = first.size(), j = second.size(); i > 0 && j > 0;) {
    if (first[i - 1] != second[j - 1]) {
      --(lengths.at(i - 1, j) > lengths.at(i, j - 1) ? i : j);
      continue;
    }
    if (matches.empty() || matches.back().in_first != i || matches.back().in_second != j) matches.emplace_back();
    matches.back() = {--i, --j, matches.back().length + 1};
  }
  return matches;
}

Result<Bytes> string_of(Call& call) {
  TRY(Key key, call.open(call.next()));
  if (key.exists() && key.type != Type::string) return refuse("ERR The specified keys must contain string values");
  return key.read();
}

Status run(Call& call) {
  TRY(const Bytes first, string_of(call));
  TRY(const Bytes second, string_of(call));
  bool answers_length = false, answers_places = false, with_lengths = false;
  int64_t length_min = 0;
  while (call.left() > 0) {
    if (call.flags({{"len", answers_length}, {"idx", answers_places}, {"withmatchlen", with_lengths}})) continue;
    if (!call.option("minmatchlen")) return syntax_error();
    TRY(length_min, call.integer());
  }
  if (answers_length && answers_places)
    return refuse("ERR If you want both the length and indexes, please just use IDX.");
  TRY_STATUS(call.budget().hold((first.size() + 1) * (second.size() + 1) * sizeof(uint32_t)));
  std::vector<Match> matches = find_matches(first, second);
  Bytes common;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match)
    common.append(first, match->in_first, match->length);
  if (!answers_places) return answers_length ? call.answer_count(common.size()) : call.answer_bulk(common);

  std::erase_if(matches, [&](const Match& match) { return std::cmp_less(match.length, length_min); });
  call.reply.map(2);
  call.reply.bulk("matches");
  call.reply.array(matches.size());
  for (const Match& match : matches) {
    call.reply.array(2 + with_lengths);
    for (const size_t start : {match.in_first, match.in_second}) {
      call.reply.array(2);
      call.reply.count(start);
      call.reply.count(start + match.length - 1);
    }
    if (with_lengths) call.reply.count(match.length);
  }
  call.reply.bulk("len");
  return call.answer_count(common.size());
}

}  // namespace

constexpr Command table[] = {{"lcs", -3, flag::reads, two_keys, run}};

}  // namespace asterism::keys::lcs

asterism::keys::Commands asterism::keys::lcs_commands() { return lcs::table; }
