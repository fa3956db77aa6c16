package payledger;

import java.util.Iterator;
import java.util.List;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A lazy list of rows. Each iteration starts at the first page, and blocks to fetch a page when it
 * needs one. It holds no connection, so it can be abandoned.
 */
public final class Listing<R, P> implements Iterable<R> {
  private final Supplier<Supplier<P>> start; // its result returns each page, and then null
  private final Function<P, List<R>> rows;
  private final BooleanSupplier stopped;

  Listing(Supplier<Supplier<P>> start, Function<P, List<R>> rows, BooleanSupplier stopped) {
    this.start = start;
    this.rows = rows;
    this.stopped = stopped;
  }

  /** The whole result of each request. A page may be empty. */
  public Iterable<P> pages() {
    return () -> Stream.generate(start.get()).takeWhile(page -> page != null).iterator();
  }

  /** The rows as a sequential stream. */
  public Stream<R> stream() {
    return StreamSupport.stream(
        Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED), false);
  }

  @Override
  public Iterator<R> iterator() {
    Iterator<P> pages = pages().iterator();
    return new Iterator<>() {
      private Iterator<R> page = List.<R>of().iterator();

      @Override
      public boolean hasNext() {
        while (!page.hasNext() && pages.hasNext()) {
          page = rows.apply(pages.next()).iterator();
        }
        return page.hasNext() && !stopped.getAsBoolean();
      }

      @Override
      public R next() {
        hasNext();
        return page.next();
      }
    };
  }
}
