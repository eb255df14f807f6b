#include "services/files/hdfs/digest_login.h"

#include <algorithm>
#include <map>

#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "front/access/scram.h"
#include "services/files/hdfs/data_transfer.h"

namespace asterism::hdfs {

namespace {

constexpr size_t digest_bytes_max = 4096;

std::unexpected<Error> wrong_password() { return fail(ErrorCode::unauthorized, "the token's password was not proved"); }

/// name=value and name="value", with commas between.
std::map<std::string, std::string> parse_directives(BytesView text) {
  std::map<std::string, std::string> found;
  for (size_t equals = 0; (equals = text.find('=')) != BytesView::npos;) {
    std::string& value = found[std::string(text.substr(0, equals))];
    text.remove_prefix(equals + 1);
    if (text.starts_with('"')) {
      for (text.remove_prefix(1); !text.empty() && text.front() != '"'; text.remove_prefix(1)) {
        if (text.starts_with('\\') && text.size() > 1) text.remove_prefix(1);
        value += text.front();
      }
      text.remove_prefix(std::min<size_t>(text.size(), 1));
    } else {
      value = text.substr(0, text.find(','));
      text.remove_prefix(value.size());
    }
    text.remove_prefix(std::min(text.find_first_not_of(", "), text.size()));
  }
  return found;
}

}  // namespace

Bytes DigestLogin::challenge() const {
  return fmt::format(R"(realm="{}",nonce="{}",qop="auth",charset=utf-8,algorithm=md5-sess)", server_id, nonce_);
}

Result<Bytes> DigestLogin::check(BytesView answer,
                                 const std::function<Result<Bytes>(BytesView username)>& password_of) const {
  if (answer.size() > digest_bytes_max) return wrong_password();
  auto said = parse_directives(answer);
  if (said["nonce"] != nonce_ || said["qop"] != "auth" || said["nc"] != "00000001") return wrong_password();
  Bytes username;
  if (!from_base64(said["username"], username, digest_bytes_max)) return wrong_password();
  TRY(const Bytes password, password_of(username));

  const Bytes session = md5(fmt::format("{}:{}:{}", said["username"], said["realm"], to_base64(password))) +
                        fmt::format(":{}:{}", nonce_, said["cnonce"]) +
                        (said.contains("authzid") ? ":" + said["authzid"] : "");
  const auto proof = [&](std::string_view verb) {
    const Bytes what = to_hex(md5(fmt::format("{}:{}", verb, said["digest-uri"])));
    return to_hex(
        md5(fmt::format("{}:{}:{}:{}:auth:{}", to_hex(md5(session)), nonce_, said["nc"], said["cnonce"], what)));
  };
  if (!equal_in_constant_time(proof("AUTHENTICATE"), said["response"])) return wrong_password();
  return "rspauth=" + proof("");
}

}  // namespace asterism::hdfs
