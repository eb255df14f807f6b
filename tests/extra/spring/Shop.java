// An application of Spring Data Cassandra whose schema is generated from its classes. Arguments: host and port.
package shop;

import java.util.List;
import java.util.Set;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.data.annotation.Id;
import org.springframework.data.annotation.Version;
import org.springframework.data.cassandra.config.AbstractCassandraConfiguration;
import org.springframework.data.cassandra.config.SchemaAction;
import org.springframework.data.cassandra.core.cql.keyspace.CreateKeyspaceSpecification;
import org.springframework.data.cassandra.core.mapping.Table;
import org.springframework.data.cassandra.core.mapping.UserDefinedType;
import org.springframework.data.cassandra.core.mapping.VectorType;
import org.springframework.data.cassandra.repository.AllowFiltering;
import org.springframework.data.cassandra.repository.CassandraRepository;
import org.springframework.data.cassandra.repository.Query;
import org.springframework.data.cassandra.repository.config.EnableCassandraRepositories;
import org.springframework.data.domain.PageRequest;
import org.springframework.data.domain.Vector;

@Configuration
@EnableCassandraRepositories(considerNestedRepositories = true)
public class Shop extends AbstractCassandraConfiguration {
  @UserDefinedType
  public record Maker(String name, int founded) {}

  @Table
  public record Item(@Id int id, Set<String> tags, List<Maker> makers, @VectorType(dimensions = 2) Vector look) {}

  @Table
  public record Stock(@Id int id, int amount, @Version Long version) {}

  public interface Items extends CassandraRepository<Item, Integer> {
    @AllowFiltering
    List<Item> findByTagsContaining(String tag);

    @Query("SELECT * FROM item ORDER BY look ANN OF [0.1, 1] LIMIT 1")
    Item findUpright();
  }

  public interface Stocks extends CassandraRepository<Stock, Integer> {}

  static String host;
  static int port;

  @Override protected String getContactPoints() { return host; }
  @Override protected int getPort() { return port; }
  @Override protected String getLocalDataCenter() { return "dc1"; }
  @Override protected String getKeyspaceName() { return "spring"; }
  @Override public SchemaAction getSchemaAction() { return SchemaAction.RECREATE_DROP_UNUSED; }
  @Override protected List<CreateKeyspaceSpecification> getKeyspaceCreations() {
    return List.of(CreateKeyspaceSpecification.createKeyspace("spring").ifNotExists().withSimpleReplication(1));
  }

  static void expect(Object found, Object wanted) {
    if (!wanted.equals(found)) throw new AssertionError(found + " instead of " + wanted);
  }

  static void useRepository(Items items) {
    var makers = List.of(new Maker("Ada", 1843));
    items.save(new Item(1, Set.of("flat"), makers, Vector.of(1f, 0f)));
    items.save(new Item(2, Set.of("tall", "new"), makers, Vector.of(0f, 1f)));
    expect(items.findById(1).orElseThrow().makers(), makers);
    expect(items.findByTagsContaining("new").get(0).id(), 2);
    expect(items.findUpright().look().toFloatArray()[1], 1f);
    var first = items.findAll(PageRequest.ofSize(1));
    var second = items.findAll(first.nextPageable());
    expect(Set.of(first.getContent().get(0).id(), second.getContent().get(0).id()), Set.of(1, 2));
    items.deleteById(1);
    expect(items.count(), 1L);
  }

  static void lockOptimistically(Stocks stocks) {
    long version = stocks.save(new Stock(1, 10, null)).version();
    stocks.save(new Stock(1, 9, version));
    try {
      stocks.save(new Stock(1, 8, version));
      throw new AssertionError("a stale version was saved");
    } catch (OptimisticLockingFailureException refused) {
      expect(stocks.findById(1).orElseThrow().amount(), 9);
    }
  }

  public static void main(String[] arguments) {
    host = arguments[0];
    port = Integer.parseInt(arguments[1]);
    try (var context = new AnnotationConfigApplicationContext(Shop.class)) {
      useRepository(context.getBean(Items.class));
      lockOptimistically(context.getBean(Stocks.class));
    }
  }
}
