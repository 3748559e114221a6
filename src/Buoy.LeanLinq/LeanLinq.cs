namespace Buoy;

/// <summary>
/// The most used LINQ operators, which all code in the namespace <c>Buoy</c> gets in place of those of
/// <see cref="Enumerable"/>. For each element type, the library's operators need about ten special iterators, with the
/// lists, arrays and comparers that these use. Each process unpacks all those types into private memory. The operators
/// here need one type each.
/// </summary>
/// <remarks>
/// A result knows nothing of its source. So <c>list.Select(f).Last()</c> calls <c>f</c> for every element, and a loop
/// that appends to its own result takes quadratic time.
/// </remarks>
public static class LeanLinq
{
    public static IEnumerable<TResult> Select<T, TResult>(this IEnumerable<T> source, Func<T, TResult> selector)
    {
        foreach (var item in source)
        {
            yield return selector(item);
        }
    }

    public static IEnumerable<T> Where<T>(this IEnumerable<T> source, Func<T, bool> predicate)
    {
        foreach (var item in source)
        {
            if (predicate(item))
            {
                yield return item;
            }
        }
    }

    public static IEnumerable<TResult> SelectMany<T, TResult>(
        this IEnumerable<T> source, Func<T, IEnumerable<TResult>> selector)
    {
        foreach (var item in source)
        {
            foreach (var result in selector(item))
            {
                yield return result;
            }
        }
    }

    public static IEnumerable<T> Concat<T>(this IEnumerable<T> first, IEnumerable<T> second)
    {
        foreach (var item in first)
        {
            yield return item;
        }

        foreach (var item in second)
        {
            yield return item;
        }
    }

    public static IEnumerable<T> Append<T>(this IEnumerable<T> source, T element)
    {
        foreach (var item in source)
        {
            yield return item;
        }

        yield return element;
    }

    public static IEnumerable<T> Prepend<T>(this IEnumerable<T> source, T element)
    {
        yield return element;
        foreach (var item in source)
        {
            yield return item;
        }
    }
}
