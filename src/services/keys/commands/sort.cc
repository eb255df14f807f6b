// SORT.
#include "engine/base/work.h"
#include "services/keys/commands/hashes.h"
#include "services/keys/commands/sorted_set.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::sorting {

namespace {

struct Options {
  bool is_descending = false, is_alphabetic = false;
  int64_t offset = 0, count = -1;
  std::optional<BytesView> by{}, target{};
  std::vector<BytesView> gets{};

  static Result<Options> take(Call& call) {
    Options options;
    while (call.left() > 0) {
      if (call.flags({{"desc", options.is_descending}, {"alpha", options.is_alphabetic}})) continue;
      if (call.option("asc")) {
        options.is_descending = false;
      } else if (call.option("limit")) {
        TRY(options.offset, call.integer());
        TRY(options.count, call.integer());
      } else if (call.command.has(flag::writes) && call.option("store")) {
        TRY(options.target, call.value());
      } else if (call.option("by")) {
        TRY(options.by, call.value());
      } else if (call.option("get")) {
        TRY(options.gets.emplace_back(), call.value());
      } else {
        return syntax_error();
      }
    }
    if (call.caller.is_sharded() && (!options.gets.empty() || options.by.value_or("").contains('*')))
      return refuse("ERR BY and GET options of SORT denied in Cluster mode.");
    return options;
  }
};

struct Element {
  Bytes value;
  std::optional<Bytes> text{};  // with ALPHA and BY
  double score = 0;
};

/// "#" is the element itself; "weight_*" a string, and "user_*->age" a field of a hash, with the element for the star.
Result<std::optional<Bytes>> look_up(Call& call, BytesView pattern, BytesView element) {
  if (pattern == "#") return Bytes(element);
  const size_t star = pattern.find('*');
  if (star == BytesView::npos) return std::nullopt;
  size_t arrow = pattern.find("->", star);
  if (arrow != BytesView::npos && arrow + 2 == pattern.size()) arrow = BytesView::npos;
  TRY(Key key, call.open(Bytes(pattern.substr(0, arrow)).replace(star, 1, element)));
  if (key.type != (arrow == BytesView::npos ? Type::string : Type::hash)) return std::nullopt;
  TRY(auto value,
      key.type == Type::hash ? field_of(key, pattern.substr(arrow + 2)) : Result<std::optional<Bytes>>(key.read()));
  TRY_STATUS(call.budget().hold(value ? value->size() : 0));
  return value;
}

Result<std::vector<Element>> elements_of(Key& key) {
  std::vector<Element> elements;
  if (key.type == Type::zset) {
    TRY(auto members, SortedSet(key).gather({0, member_count(key)}));
    elements.reserve(members.size());
    for (Scored& each : members) {
      elements.push_back({std::move(each.member)});
      spend_work(1);
    }
    return elements;
  }
  if (key.exists() && key.type != Type::list && key.type != Type::set) return wrong_type();
  TRY(auto items, key.members.gather(0, key.members.size()));
  elements.reserve(items.size());
  for (Tree::Item& item : items) {
    elements.push_back({key.type == Type::list ? std::move(item.value) : Bytes(member_in(item.key))});
    spend_work(1);
  }
  // A set has no order of its own, and scripts and STORE expect a fixed one.
  if (key.type == Type::set) std::ranges::sort(elements, {}, counting(&Element::value));
  return elements;
}

Status order(Call& call, const Options& options, std::vector<Element>& elements) {
  for (Element& element : elements) {
    TRY_STATUS(call.budget().spend(5));
    if (options.by) {
      TRY(element.text, look_up(call, *options.by, element.value));
    }
    if (options.is_alphabetic || (options.by && !element.text)) continue;
    const Bytes text = options.by ? *std::exchange(element.text, {}) : element.value;
    const std::optional<double> score = text.empty() ? 0 : resp::parse_double(text);
    if (!score) return refuse("ERR One or more scores can't be converted into double");
    element.score = *score;
  }
  const auto rank = [](const Element& each) { return std::tie(each.score, each.text, each.value); };
  std::ranges::sort(elements, {}, counting(rank));
  return {};
}

Status sort(Call& call) {
  const BytesView name = call.next();
  TRY(Options options, Options::take(call));
  TRY(Key key, call.open(name));
  TRY(std::vector<Element> elements, elements_of(key));
  if (!options.by || options.by->contains('*')) TRY_STATUS(order(call, options, elements));
  if (options.is_descending) std::ranges::reverse(elements);

  const size_t first = std::min(static_cast<size_t>(std::max<int64_t>(options.offset, 0)), elements.size());
  const auto chosen =
      std::span(elements).subspan(first, std::min(static_cast<size_t>(options.count), elements.size() - first));
  if (options.gets.empty()) options.gets.emplace_back("#");
  std::vector<std::optional<Bytes>> values;
  for (const Element& element : chosen)
    for (const BytesView pattern : options.gets) {
      TRY_STATUS(call.budget().hold(element.value.size()));
      TRY(values.emplace_back(), look_up(call, pattern, element.value));
    }
  if (!options.target) {
    call.reply.array(values.size());
    for (const std::optional<Bytes>& value : values) TRY_STATUS(call.answer_bulk(value));
    return {};
  }
  TRY(Key target, call.open(*options.target));
  TRY_STATUS(target.reset(Type::list));
  for (const std::optional<Bytes>& value : values)
    TRY_STATUS(target.members.insert(target.members.size(), value.value_or("")));
  TRY_STATUS(target.save());
  return call.answer_count(values.size());
}

}  // namespace

constexpr Command table[] = {
    {"sort", -2, flag::adds, {1, 1, 1, 0, "store"}, sort},
    {"sort_ro", -2, flag::reads, one_key, sort},
};

}  // namespace asterism::keys::sorting

asterism::keys::Commands asterism::keys::sort_commands() { return sorting::table; }
