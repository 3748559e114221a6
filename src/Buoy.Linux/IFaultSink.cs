namespace Buoy.Linux;

/// <summary>Counts and reports the failures of a process's own parts. It is called on the loop's thread.</summary>
public interface IFaultSink
{
    /// <summary>
    /// False once a part that is needed to serve clients has thrown. That exception must make the process exit.
    /// </summary>
    bool CanContain { get; }

    /// <summary>Whether an exception has switched this part off.</summary>
    bool IsOff(string part);

    /// <summary>Records an unexpected exception.</summary>
    void Note(string part, Exception error);

    /// <summary>Records failures that the part has handled, such as a damaged file.</summary>
    void Note(string part, string text, long count = 1);
}

public static class FaultIsolation
{
    /// <summary>
    /// Runs work that is not needed to serve clients, and contains its exceptions. Returns false if it has thrown, or
    /// if its part is switched off.
    /// </summary>
    public static bool Contain(this EventLoop loop, string part, Action work)
    {
        if (loop.Faults?.IsOff(part) == true)
        {
            return false;
        }

        try
        {
            work();
            return true;
        }
        catch (Exception e) when (loop.Faults is { CanContain: true } faults)
        {
            faults.Note(part, e);
            return false;
        }
    }

    /// <summary>As <see cref="Contain"/>, for work with a result. Returns null in place of false.</summary>
    public static T? Try<T>(this EventLoop loop, string part, Func<T?> make)
        where T : class
    {
        T? made = null;
        _ = loop.Contain(part, () => made = make());
        return made;
    }
}
