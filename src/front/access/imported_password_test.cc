#include "front/access/imported_password.h"

#include <gtest/gtest.h>

namespace asterism::imported_password_test {

TEST(ImportedPassword, OnlyThePasswordFitsAlsoAfterABackup) {
  for (const Digest kind : {Digest::md5, Digest::sha256, Digest::sha512}) {
    const Bytes digest = digest_of(kind, "saltsecret");
    const PasswordVerifier imported = import_password("salt", digest, Bytes(32, 'r'), 4096).value();
    const PasswordVerifier verifier = parse_verifier(format_verifier(imported)).value();
    EXPECT_TRUE(own_or_imported_password_fits(verifier, "secret"));
    EXPECT_FALSE(own_or_imported_password_fits(verifier, "other"));
    EXPECT_FALSE(own_or_imported_password_fits(verifier, digest));
    EXPECT_FALSE(password_fits(verifier, digest));
  }
  EXPECT_FALSE(import_password("salt", "short", Bytes(32, 'r')));
}

}  // namespace asterism::imported_password_test
