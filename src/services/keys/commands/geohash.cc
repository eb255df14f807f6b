#include "services/keys/commands/geohash.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <set>

#include "services/keys/script/quadruple.h"

namespace asterism::keys::geo {

namespace {

constexpr unsigned coordinate_bits = 26;
constexpr double earth_radius = 6372797.560856, degree = std::numbers::pi / 180;
/// An area is covered by at most so many cells in each direction.
constexpr int64_t cells_across_max = 4;

double sine(double x) { return static_cast<double>(script::quadruple_sin(x)); }
double cosine(double x) { return static_cast<double>(script::quadruple_cos(x)); }
double arc_sine(double x) { return static_cast<double>(script::quadruple_asin(std::min(x, 1.0))); }

/// Which of the 2^26 parts of [-max, max] it lies in.
int64_t part_of(double degrees, double max) {
  return static_cast<int64_t>(std::floor((degrees + max) / (2 * max) * (1 << coordinate_bits)));
}

double middle_of(uint64_t part, double max) {
  const auto bound = [&](uint64_t number) {
    return -max + static_cast<double>(number) / (1 << coordinate_bits) * (2 * max);
  };
  return std::clamp((bound(part) + bound(part + 1)) / 2, -max, max);
}

uint64_t interleave(int64_t of_longitude, int64_t of_latitude) {
  uint64_t bits = 0;
  for (unsigned bit = 0; bit < 32; ++bit)
    bits |= static_cast<uint64_t>((of_longitude >> bit & 1) << 1 | (of_latitude >> bit & 1)) << 2 * bit;
  return bits;
}

uint64_t even_bits(uint64_t bits) {
  uint64_t number = 0;
  for (unsigned bit = 0; bit < 32; ++bit) number |= (bits >> 2 * bit & 1) << bit;
  return number;
}

double metres_along_meridian(Place one, Place other) {
  return earth_radius * std::abs(other.latitude * degree - one.latitude * degree);
}

}  // namespace

bool Place::is_valid() const { return std::abs(longitude) <= longitude_max && std::abs(latitude) <= latitude_max; }

double Place::score() const {
  return static_cast<double>(interleave(part_of(longitude, longitude_max), part_of(latitude, latitude_max)));
}

Place Place::of_score(double score) {
  const auto bits = static_cast<uint64_t>(std::clamp(score, 0.0, 0x1p63));
  return {.longitude = middle_of(even_bits(bits >> 1), longitude_max),
          .latitude = middle_of(even_bits(bits), latitude_max)};
}

std::string Place::text() const {
  constexpr std::string_view letters = "0123456789bcdefghjkmnpqrstuvwxyz";
  const uint64_t bits = interleave(part_of(longitude, longitude_max), part_of(latitude, 90));
  std::string hash;
  for (int shift = 2 * coordinate_bits - 5; shift >= 0; shift -= 5) hash += letters[bits >> shift & 31];
  return hash + letters[0];
}

double Place::metres_to(Place other) const {
  const double from = latitude * degree, to = other.latitude * degree;
  const double north = sine((to - from) / 2), east = sine((other.longitude * degree - longitude * degree) / 2);
  return 2 * earth_radius * arc_sine(std::sqrt(north * north + cosine(from) * cosine(to) * east * east));
}

std::vector<Area::Scores> Area::cells() const {
  constexpr int64_t parts = 1 << coordinate_bits;
  const double north = std::min(half_height / earth_radius / degree, 180.0);
  // Parallels are shortest at the side of the nearer pole.
  const double shortest = cosine(std::min(std::abs(centre.latitude) + north, Place::latitude_max) * degree);
  const double east = 2 * arc_sine(sine(std::min(half_width / earth_radius / 2, 90 * degree)) / shortest) / degree;
  const int64_t left = part_of(centre.longitude - east, Place::longitude_max) - 1;
  const int64_t right = part_of(centre.longitude + east, Place::longitude_max) + 1;
  const int64_t bottom = std::max<int64_t>(part_of(centre.latitude - north, Place::latitude_max) - 1, 0);
  const int64_t top = std::min(part_of(centre.latitude + north, Place::latitude_max) + 1, parts - 1);
  unsigned shift = 0;
  while (std::max((right >> shift) - (left >> shift), (top >> shift) - (bottom >> shift)) >= cells_across_max) ++shift;
  std::set<uint64_t> firsts;
  for (int64_t x = left >> shift; x <= right >> shift; ++x)
    for (int64_t y = bottom >> shift; y <= top >> shift; ++y)
      firsts.insert(interleave((x << shift) & (parts - 1), y << shift));
  std::vector<Scores> scores;
  for (const uint64_t first : firsts)
    scores.push_back({static_cast<double>(first), static_cast<double>(first + (uint64_t{1} << 2 * shift))});
  return scores;
}

std::optional<double> Area::metres_within(Place place) const {
  // A circle's own test may round the other way.
  const double slack = is_box ? 0 : 1;
  if (metres_along_meridian(centre, place) > half_height + slack) return std::nullopt;
  if (is_box && place.metres_to({centre.longitude, place.latitude}) > half_width) return std::nullopt;
  const double metres = centre.metres_to(place);
  return is_box || metres <= half_width ? std::optional(metres) : std::nullopt;
}

}  // namespace asterism::keys::geo
