using System.Text;
using Buoy.Linux.Files;
using Buoy.Tls.Sharing;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Balancer.Acme;

/// <summary>
/// The file in which a balancer without a cluster stores what the next process needs. It is opened before privileges
/// are dropped, so it cannot be replaced by a rename, and the processes before and after a reload write the same file.
/// It contains the lines of <see cref="SharedSecrets"/>, whose order and repetition do not matter.
/// </summary>
internal sealed class AcmeStateFile(string path) : IDisposable
{
    private readonly LockedFile _file = new(path);
    private (long Length, DateTime Written) _seen;

    /// <summary>Returns the file's secrets, or none if it has not changed since the last call.</summary>
    public IEnumerable<SharedSecret> ReadIfChanged()
    {
        IEnumerable<SharedSecret> found = [];
        _file.Use(file =>
        {
            var state = (RandomAccess.GetLength(file), File.GetLastWriteTimeUtc(file));
            found = state == _seen ? [] : Read(file);
            _seen = state;
        });
        return found;
    }

    public void Append(SharedSecret secret) => _file.Use(file => Append(file, secret.Line));

    /// <summary>Removes outdated secrets, and those for which <paramref name="keep"/> returns false.</summary>
    public void Compact(Func<SharedSecret, bool> keep) => _file.Use(file =>
    {
        string text = string.Concat(Read(file).Where(keep).Select(static s => s.Line));
        if (text.Length < RandomAccess.GetLength(file))
        {
            // With a copy at the end, a crash while the start is overwritten loses nothing.
            Append(file, text);
            Write(file, text, 0);
            RandomAccess.SetLength(file, text.Length);
        }
    });

    public void Dispose() => _file.Dispose();

    /// <summary>
    /// Appends lines. A last line that a crash has truncated may still be valid base64, so it is first made invalid
    /// with "!" and terminated.
    /// </summary>
    private static void Append(SafeFileHandle file, string lines)
    {
        long end = RandomAccess.GetLength(file);
        Span<byte> last = [(byte)'\n'];
        _ = RandomAccess.Read(file, last, Math.Max(0, end - 1));
        Write(file, last[0] == '\n' ? lines : "!\n" + lines, end);
    }

    private static void Write(SafeFileHandle file, string text, long offset)
    {
        RandomAccess.Write(file, Encoding.ASCII.GetBytes(text), offset);
        RandomAccess.FlushToDisk(file);
    }

    private static IReadOnlyCollection<SharedSecret> Read(SafeFileHandle file)
    {
        byte[] bytes = new byte[RandomAccess.GetLength(file)];
        string text = Encoding.ASCII.GetString(bytes, 0, RandomAccess.Read(file, bytes, 0));
        var newest = new SharedSecrets();
        foreach (var secret in text.Split('\n').SkipLast(1).Select(SharedSecret.Read).OfType<SharedSecret>())
        {
            _ = newest.Take(secret, DateTimeOffset.UtcNow);
        }

        return newest.All;
    }
}
