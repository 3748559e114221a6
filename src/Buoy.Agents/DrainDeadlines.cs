using System.Globalization;
using Buoy.Linux.Files;

namespace Buoy.Agents;

/// <summary>
/// The times at which a <see cref="DrainKeeper"/> closes idle connections and all connections, in milliseconds of the
/// machine's monotonic clock. They are stored beside its PID file, where <c>buoy drain</c> reads and shortens them.
/// </summary>
internal readonly record struct DrainDeadlines(long IdleFrom, long Until)
{
    /// <summary>Returns null if no deadlines are stored.</summary>
    public static DrainDeadlines? Read(string pidFile)
    {
        try
        {
            if (File.ReadAllText(PathOf(pidFile)).Split(' ') is [var first, var second]
                && long.TryParse(first, CultureInfo.InvariantCulture, out long idleFrom)
                && long.TryParse(second, CultureInfo.InvariantCulture, out long until))
            {
                return new(idleFrom, until);
            }

            return null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    public static void Delete(string pidFile) => File.Delete(PathOf(pidFile));

    public void Write(string pidFile)
    {
        AtomicFile.Write(PathOf(pidFile), FormattableString.Invariant($"{IdleFrom} {Until}"));
    }

    private static string PathOf(string pidFile) => Path.ChangeExtension(pidFile, "terms");
}
