// Places on the earth, as the scores of a sorted set: 26 bits of the longitude and of the latitude in turn. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace asterism::keys::geo {

/// In degrees.
struct Place {
  static constexpr double longitude_max = 180, latitude_max = 85.05112878;

  double longitude = 0, latitude = 0;

  bool is_valid() const;
  double score() const;
  /// The middle of the score's cell.
  static Place of_score(double score);
  /// The standard geohash of 11 letters.
  std::string text() const;
  double metres_to(Place other) const;
};

/// A circle, or a box whose sides follow the meridians and parallels.
struct Area {
  struct Scores {
    double from, to;  // without `to`
  };

  Place centre{};
  bool is_box = false;
  /// In metres from the centre. Both are the radius of a circle.
  double half_width = 0, half_height = 0;

  /// In ascending order. They have all places of the area, and others.
  std::vector<Scores> cells() const;
  /// From the centre. None for a place outside.
  std::optional<double> metres_within(Place place) const;
};

}  // namespace asterism::keys::geo
