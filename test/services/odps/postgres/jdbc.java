import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/** What programs do with JDBC, such as DBeaver and Metabase. Prints a line for each step. */
public class Clients {
  interface Step {
    Object run(Connection connection) throws SQLException;
  }

  public static void main(String[] arguments) throws SQLException {
    step("getTables", connection -> rows(connection.getMetaData().getTables(null, "public", "%", new String[] {"TABLE"}), 3, 4));
    step("getColumns", connection -> rows(connection.getMetaData().getColumns(null, null, "games", "%"), 4, 6));
    step("fetch size", Clients::countWithFetchSize);
    step("timeout", Clients::endWithTimeout);
    step("parameters", Clients::askWithParameters);
    step("warning", Clients::warningOf);
    step("transactions", Clients::changeInVain);
  }

  static void step(String name, Step step) throws SQLException {
    try (Connection connection = DriverManager.getConnection(System.getenv("JDBC_URL"))) {
      System.out.println(name + ": " + step.run(connection));
    }
  }

  static int countWithFetchSize(Connection connection) throws SQLException {
    connection.setAutoCommit(false);
    try (Statement statement = connection.createStatement()) {
      statement.setFetchSize(100);
      ResultSet rows = statement.executeQuery("select * from games");
      int count = 0;
      while (rows.next()) count++;
      return count;
    }
  }

  static String endWithTimeout(Connection connection) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.setQueryTimeout(1);
      statement.executeQuery("select count(*) from range(10000000) a, range(10000000) b where a.range * b.range % 7 = 3");
      return "none";
    } catch (SQLException error) {
      return error.getSQLState() + ", then " + rows(connection.createStatement().executeQuery("select 1"), 1);
    }
  }

  /** After some runs, the driver gets values in binary. They must stay the same. */
  static List<String> askWithParameters(Connection connection) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement("select id, price, played from games where id = any(?) and name <> ? order by id")) {
      List<String> first = null;
      for (int run = 0; run < 7; run++) {
        statement.setArray(1, connection.createArrayOf("int4", new Object[] {1, 2}));
        statement.setString(2, "n2");
        List<String> answer = rows(statement.executeQuery(), 1, 2, 3);
        if (first != null && !first.equals(answer)) return List.of("run " + run + " differs: " + answer);
        first = answer;
      }
      return first;
    }
  }

  static String warningOf(Connection connection) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.executeQuery("select * from 'pangu://test/days.csv'");
      return statement.getWarnings().getMessage();
    }
  }

  static String changeInVain(Connection connection) throws SQLException {
    connection.setAutoCommit(false);
    connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
    Statement statement = connection.createStatement();
    statement.executeUpdate("delete from games");
    connection.rollback();
    connection.setReadOnly(true);
    List<String> count = rows(statement.executeQuery("select count(*) from games"), 1);
    try {
      return "deleted " + statement.executeUpdate("delete from games");
    } catch (SQLException error) {
      return count + " after a rollback, " + error.getSQLState() + " when read-only";
    }
  }

  static List<String> rows(ResultSet rows, int... columns) throws SQLException {
    List<String> all = new ArrayList<>();
    while (rows.next()) {
      List<String> values = new ArrayList<>();
      for (int column : columns) values.add(rows.getString(column));
      all.add(String.join(" ", values));
    }
    return all;
  }
}
