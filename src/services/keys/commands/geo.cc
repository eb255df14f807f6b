// The commands for places, which are members of a sorted set.
#include <deque>

#include "engine/base/work.h"
#include "services/keys/commands/geohash.h"
#include "services/keys/commands/sorted_set.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::geo {

namespace {

constexpr uint64_t distance_work = 20, gathered_at_once = 256;

Result<Place> take_place(Call& call) {
  Place place;
  TRY(place.longitude, call.real());
  TRY(place.latitude, call.real());
  if (place.is_valid()) return place;
  return refuse("ERR invalid longitude,latitude pair {:f},{:f}", place.longitude, place.latitude);
}

/// In metres.
Result<double> take_unit(Call& call) {
  constexpr std::pair<std::string_view, double> units[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
  for (const auto& [name, metres] : units)
    if (call.option(name)) return metres;
  return refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
}

Result<double> take_length(Call& call, std::string_view what) {
  const std::optional<double> length = resp::parse_double(call.next());
  if (!length) return refuse("ERR need numeric {}", what);
  if (*length >= 0) return *length;
  return refuse("ERR {} cannot be negative", what == "radius" ? what : "height or width");
}

Result<std::optional<Place>> place_of(Key& key, BytesView member) {
  TRY(const std::optional<double> score, SortedSet(key).score_of(member));
  return score ? std::optional(Place::of_score(*score)) : std::nullopt;
}

void write_place(resp::Reply& reply, Place place) {
  reply.array(2);
  for (const double degrees : {place.longitude, place.latitude}) {
    std::string text = fmt::format("{:.17f}", degrees);
    text.erase(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
    if (reply.is_resp3())
      reply.buffer() += ',' + text + "\r\n";
    else
      reply.bulk(text);
  }
}

Status geoadd(Call& call) {
  std::vector<BytesView> zadd{"zadd", call.next()};
  bool if_absent = false, if_present = false, counts_changes = false;
  while (call.flags({{"nx", if_absent}, {"xx", if_present}, {"ch", counts_changes}}))
    zadd.push_back(call.arguments[zadd.size()]);
  if (call.left() == 0 || call.left() % 3 != 0 || (if_absent && if_present)) return syntax_error();
  std::deque<std::string> scores;
  while (call.left() > 0) {
    TRY(const Place place, take_place(call));
    TRY_STATUS(call.budget().hold(0));
    zadd.push_back(scores.emplace_back(std::to_string(static_cast<uint64_t>(place.score()))));
    zadd.push_back(call.next());
  }
  return call.run_as(zadd);
}

template <bool as_hash>
Status tell_places(Call& call) {
  TRY(Key key, call.key(Type::zset));
  call.reply.array(call.left());
  for (const BytesView member : call.rest()) {
    TRY(const std::optional<Place> place, place_of(key, member));
    if (as_hash)
      place ? call.reply.bulk(place->text()) : call.reply.null();
    else
      place ? write_place(call.reply, *place) : call.reply.null_array();
  }
  return {};
}

Status geodist(Call& call) {
  const Arguments names = call.take(3);
  if (call.left() > 1) return syntax_error();
  TRY(const double unit, call.left() > 0 ? take_unit(call) : 1);
  TRY(Key key, call.open(names[0], Type::zset));
  TRY(const std::optional<Place> one, place_of(key, names[1]));
  TRY(const std::optional<Place> other, place_of(key, names[2]));
  if (!one || !other) return call.answer_bulk(std::nullopt);
  return call.answer_bulk(fmt::format("{:.4f}", one->metres_to(*other) / unit));
}

/// GEOSEARCH, GEORADIUS and their kin.
class Search {
 public:
  static Status run(Call& call) {
    const std::optional<BytesView> target =
        call.command.name == "geosearchstore" ? std::optional(call.next()) : std::nullopt;
    TRY(Key source, call.key(Type::zset));
    Search search(call, source, target);
    TRY_STATUS(search.take_arguments());
    TRY(std::vector<Found> found, search.find());
    return search.target_ ? search.store(found) : search.write(found);
  }

 private:
  struct Found {
    Scored member;
    double distance = 0;  // in the unit of the area
  };

  Search(Call& call, Key& source, std::optional<BytesView> target) : call_(call), source_(source), target_(target) {}

  bool is_radius_command() const { return call_.command.name.starts_with("georadius"); }

  Status take_centre(bool is_member) {
    has_centre_ = true;
    if (!is_member) {
      TRY(area_.centre, take_place(call_));
      return {};
    }
    TRY(const std::optional<Place> place, place_of(source_, call_.next()));
    if (!place && source_.exists()) return refuse("ERR could not decode requested zset member");
    area_.centre = place.value_or(Place());
    return {};
  }

  Status take_shape(bool is_box) {
    has_shape_ = true;
    TRY(const double width, take_length(call_, is_box ? "width" : "radius"));
    TRY(const double height, is_box ? take_length(call_, "height") : width);
    TRY(unit_, take_unit(call_));
    area_.is_box = is_box;
    area_.half_width = width * unit_ / (is_box ? 2 : 1);
    area_.half_height = height * unit_ / (is_box ? 2 : 1);
    return {};
  }

  Status take_option() {
    if (call_.flags(
            {{"withdist", with_distance_}, {"withhash", with_hash_}, {"withcoord", with_place_}, {"any", takes_any_}}))
      return {};
    if (const bool is_ascending = call_.option("asc"); is_ascending || call_.option("desc")) {
      order_ = is_ascending ? 1 : -1;
      return {};
    }
    if (call_.left() >= 2 && call_.option("count")) {
      TRY(const int64_t count, call_.integer());
      if (count <= 0) return refuse("ERR COUNT must be > 0");
      count_ = static_cast<uint64_t>(count);
      return {};
    }
    return is_radius_command() ? take_store_option() : take_search_option();
  }

  Status take_store_option() {
    if (call_.left() < 2 || !call_.command.has(flag::writes)) return syntax_error();
    stores_distance_ = call_.option("storedist");
    if (!stores_distance_ && !call_.option("store")) return syntax_error();
    target_ = call_.next();
    if (!call_.caller.is_sharded() || resp::slot_of(*target_) == resp::slot_of(source_.name())) return {};
    return refuse("CROSSSLOT Keys in request don't hash to the same slot");
  }

  Status take_search_option() {
    if (target_ && call_.flags({{"storedist", stores_distance_}})) return {};
    if (!has_centre_ && call_.left() >= 2 && call_.option("frommember")) return take_centre(true);
    if (!has_centre_ && call_.left() >= 3 && call_.option("fromlonlat")) return take_centre(false);
    if (!has_shape_ && call_.left() >= 3 && call_.option("byradius")) return take_shape(false);
    if (!has_shape_ && call_.left() >= 4 && call_.option("bybox")) return take_shape(true);
    return syntax_error();
  }

  Status take_arguments() {
    if (is_radius_command()) {
      TRY_STATUS(take_centre(call_.command.name.contains("member")));
      TRY_STATUS(take_shape(false));
    }
    while (call_.left() > 0) TRY_STATUS(take_option());
    if (target_ && (with_distance_ || with_hash_ || with_place_))
      return refuse("ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
                    is_radius_command() ? "STORE option in GEORADIUS" : "GEOSEARCHSTORE");
    if (!has_centre_ || !has_shape_)
      return refuse("ERR exactly one of {} can be specified for {}",
                    has_centre_ ? "BYRADIUS and BYBOX" : "FROMMEMBER or FROMLONLAT", call_.arguments[0]);
    if (takes_any_ && !count_) return refuse("ERR the ANY argument requires COUNT argument");
    if (count_ && !takes_any_ && order_ == 0) order_ = 1;
    return {};
  }

  Status find_in(Area::Scores cell, std::vector<Found>& found) {
    SortedSet set(source_);
    TRY(uint64_t from, set.rank_of(cell.from));
    TRY(const uint64_t to, set.rank_of(cell.to));
    const uint64_t wanted = takes_any_ ? *count_ : UINT64_MAX;
    for (; from < to && found.size() < wanted; from += gathered_at_once) {
      TRY(std::vector<Scored> members, set.gather(Ranks{from, to}.first(gathered_at_once)));
      for (Scored& each : members) {
        TRY_STATUS(call_.budget().spend(distance_work));
        const std::optional<double> metres = area_.metres_within(Place::of_score(each.score));
        if (metres && found.size() < wanted) found.push_back({std::move(each), *metres / unit_});
      }
    }
    return {};
  }

  Result<std::vector<Found>> find() {
    std::vector<Found> found;
    TRY_STATUS(call_.budget().spend(distance_work));
    for (const Area::Scores cell : area_.cells()) TRY_STATUS(find_in(cell, found));
    if (order_ != 0)
      std::ranges::sort(found, {}, counting([&](const Found& each) {
                          return std::pair(order_ * each.distance, BytesView(each.member.member));
                        }));
    found.resize(std::min<uint64_t>(found.size(), count_.value_or(UINT64_MAX)));
    return found;
  }

  Status store(std::vector<Found>& found) {
    std::vector<Scored> members;
    for (Found& each : found)
      members.push_back({std::move(each.member.member), stores_distance_ ? each.distance : each.member.score});
    return store_scored(call_, *target_, members);
  }

  Status write(const std::vector<Found>& found) {
    resp::Reply& reply = call_.reply;
    const auto details = static_cast<uint64_t>(with_distance_ + with_hash_ + with_place_);
    reply.array(found.size());
    for (const auto& [each, distance] : found) {
      if (details > 0) reply.array(1 + details);
      reply.bulk(each.member);
      if (with_distance_) reply.bulk(fmt::format("{:.4f}", distance));
      if (with_hash_) reply.count(static_cast<uint64_t>(each.score));
      if (with_place_) write_place(reply, Place::of_score(each.score));
      TRY_STATUS(call_.budget().spend(1 + 3 * details));
    }
    return {};
  }

  Call& call_;
  Key& source_;
  std::optional<BytesView> target_;
  Area area_;
  double unit_ = 1;
  int order_ = 0;  // 1: the nearest first; -1: the farthest
  std::optional<uint64_t> count_;
  bool has_centre_ = false, has_shape_ = false, takes_any_ = false, stores_distance_ = false;
  bool with_distance_ = false, with_hash_ = false, with_place_ = false;
};

constexpr uint32_t reading = flag::reads | flag::added, adding = flag::adds | flag::added;

}  // namespace

constexpr KeyPlaces key_and_target{.first = 1, .last = 1, .step = 1, .behind = "store"};

constexpr Command table[] = {
    {"geoadd", -5, adding, one_key, geoadd},
    {"geopos", -2, reading, one_key, tell_places<false>},
    {"geohash", -2, reading, one_key, tell_places<true>},
    {"geodist", -4, reading, one_key, geodist},
    {"geosearch", -7, reading, one_key, Search::run},
    {"geosearchstore", -8, adding, two_keys, Search::run},
    {"georadius", -6, adding, key_and_target, Search::run},
    {"georadius_ro", -6, reading, one_key, Search::run},
    {"georadiusbymember", -5, adding, key_and_target, Search::run},
    {"georadiusbymember_ro", -5, reading, one_key, Search::run},
};

}  // namespace asterism::keys::geo

asterism::keys::Commands asterism::keys::geo_commands() { return geo::table; }
