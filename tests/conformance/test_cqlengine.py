"""The Python driver's mapper, with the schema that it generates. Its user-defined types: test_user_types.py."""

import pytest
from cassandra.cqlengine import columns, connection, management, models
from cassandra.cqlengine.query import BatchQuery, LWTException

from cql import connect


class Post(models.Model):
    __keyspace__ = "cqlengine"
    __options__ = {"comment": "posts", "gc_grace_seconds": 3600}
    author = columns.Text(partition_key=True)
    number = columns.Integer(primary_key=True, clustering_order="DESC")
    motto = columns.Text(static=True)
    title = columns.Text()
    tags = columns.Set(columns.Text)
    edits = columns.List(columns.Integer)
    links = columns.Map(columns.Text, columns.Tuple(columns.Integer, columns.Text))


@pytest.fixture(scope="module", autouse=True)
def mapper(cluster, session):
    with connect(cluster) as driver, pytest.MonkeyPatch.context() as patch:
        patch.setenv("CQLENG_ALLOW_SCHEMA_MANAGEMENT", "1")
        connection.register_connection("mapper", session=driver.connect(), default=True)
        management.sync_table(Post)
        yield
        connection.unregister_connection("mapper")


def test_changes_of_an_object_are_saved():
    post = Post.create(author="ada", number=1, title="first", tags={"a", "b"}, edits=[2], links={"x": (1, "y")})
    post.update(title=None, motto="onward", tags={"b", "c"}, edits=[1, 2, 3], links={"z": (2, "w")})
    assert dict(Post.get(author="ada", number=1)) == dict(post)
    post.delete()
    assert Post.filter(author="ada", number=1).count() == 0


def test_batches_and_queries():
    with BatchQuery() as batch:
        for number in range(5):
            Post.batch(batch).ttl(600).create(author="bob", number=number, tags={str(number % 2)})
    numbers = Post.filter(author="bob").values_list("number", flat=True)
    assert list(numbers.filter(number__gt=1).fetch_size(2)) == [4, 3, 2]
    assert list(numbers.order_by("number").limit(2)) == [0, 1]
    assert list(numbers.filter(tags__contains="1").allow_filtering()) == [3, 1]


def test_a_model_gains_a_column():
    class RatedPost(Post):
        __table_name__ = "post"
        stars = columns.Integer()

    management.sync_table(RatedPost)
    RatedPost.create(author="cy", number=1, stars=5)
    assert RatedPost.get(author="cy").stars == 5


def test_conditions():
    post = Post.if_not_exists().create(author="di", number=1, title="first")
    post.iff(title="first").update(title="second")
    with pytest.raises(LWTException) as refused:
        Post.if_not_exists().create(author="di", number=1)
    assert refused.value.existing["title"] == "second"


def test_counters():
    class Views(models.Model):
        __keyspace__ = "cqlengine"
        page = columns.Text(primary_key=True)
        views = columns.Counter()

    management.sync_table(Views)
    for step in (5, -2):
        Views.filter(page="home").update(views=step)
    assert Views.get(page="home").views == 3
