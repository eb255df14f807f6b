#include "services/databases/cli/database_properties.h"

#include <gmock/gmock.h>

namespace asterism::databases::database_properties_test {

using testing::ElementsAre;
using testing::Pair;

TEST(DatabaseProperties, TheLocaleAndTheSettingsAreRead) {
  const DatabaseProperties found = DatabaseProperties::parse(R"sql(-- Name: it's; Type: DATABASE
CREATE DATABASE "a SET b" WITH TEMPLATE = template0 LOCALE_PROVIDER = icu LOCALE = 'C' ICU_RULES = '&a''b';
\connect -reuse-previous=on "dbname='a SET b'"
COMMENT ON DATABASE "a SET b" IS 'first
ALTER DATABASE x SET role TO postgres;';
ALTER DATABASE "a SET b" CONNECTION LIMIT = 5;
ALTER DATABASE "a SET b" SET "app.text" TO 'one;
two';
ALTER DATABASE "a SET b" SET search_path TO 'a', 'b';
)sql")
                                       .value();
  EXPECT_THAT(found.locale,
              ElementsAre(Pair("icu_rules", "&a'b"), Pair("locale", "C"), Pair("locale_provider", "icu")));
  EXPECT_THAT(found.settings, ElementsAre("SET \"app.text\" TO 'one;\ntwo'", "SET search_path TO 'a', 'b'"));
}

TEST(DatabaseProperties, TheClustersOwnLocaleNeedsNoOption) {
  EXPECT_TRUE(
      DatabaseProperties::parse("CREATE DATABASE a WITH LOCALE_PROVIDER = libc LOCALE = 'C.UTF-8';")->locale.empty());
  EXPECT_FALSE(DatabaseProperties::parse("ALTER DATABASE a SET x TO 'open"));
}

}  // namespace asterism::databases::database_properties_test
