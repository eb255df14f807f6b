// A secret for AWS's signatures that a role's administrator has chosen. Pure.
//
// The secret is stored among the role's options, which others may read. So it is sealed with the role's stored
// password, and becomes invalid when the password changes, as a derived secret does.
#pragma once

#include "front/access/access.h"

namespace asterism {

inline constexpr const char* chosen_secret_option = "aws_secret";
inline constexpr size_t chosen_secret_bytes_min = 8, chosen_secret_bytes_max = 64;

/// Returns the sealed secret, to be stored as the value of `chosen_secret_option`.
std::string seal_chosen_secret(const PasswordVerifier& password, BytesView secret);
/// Returns the role's secret. None unless the role has a secret that was sealed with its present password.
std::optional<std::string> chosen_secret_of(const Role& role);

}  // namespace asterism
