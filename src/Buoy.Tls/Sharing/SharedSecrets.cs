using System.Buffers.Text;
using System.Text;

namespace Buoy.Tls.Sharing;

/// <summary>An ACME account key, challenge or certificate that the balancers of a cluster share.</summary>
/// <param name="Name">The secret's name, which contains no spaces.</param>
/// <param name="Version">Of two secrets with the same name, the one with the higher version wins.</param>
/// <param name="Until">When the secret expires, in seconds since 1970.</param>
/// <param name="Text">The content, which only balancers interpret.</param>
public sealed record SharedSecret(string Name, long Version, long Until, string Text)
{
    /// <summary>
    /// The secret as a line for files, sockets and the ring. The first field is the version of this format.
    /// </summary>
    public string Line => $"1 {Name} {Version} {Until} {Convert.ToBase64String(Encoding.UTF8.GetBytes(Text))}\n";

    /// <summary>Parses a line. Returns null if it is not in this format.</summary>
    public static SharedSecret? Read(string line)
    {
        if (line.Split(' ') is ["1", var name, var a, var b, var text]
            && long.TryParse(a, out long version) && long.TryParse(b, out long until) && Base64.IsValid(text))
        {
            return new SharedSecret(name, version, until, Encoding.UTF8.GetString(Convert.FromBase64String(text)));
        }

        return null;
    }

    /// <summary>Returns only the name, so that the secret is never printed.</summary>
    public override string ToString() => Name;
}

/// <summary>
/// The newest secret of each name. The result does not depend on the order in which secrets arrive, so partitions of a
/// cluster that rejoin only have to send each other what they have.
/// </summary>
public sealed class SharedSecrets
{
    /// <summary>
    /// Names in the daemon's run directory: the file with the node's secrets, and the suffix of the balancers' sockets.
    /// </summary>
    public const string FileName = "acme", SocketEnd = ".acme";

    private readonly Dictionary<string, SharedSecret> _known = new(StringComparer.Ordinal);

    public IReadOnlyCollection<SharedSecret> All => _known.Values;

    public SharedSecret? this[string name] => _known.GetValueOrDefault(name);

    /// <summary>Stores a secret. Returns false if it has expired, or is not newer than the stored one.</summary>
    public bool Take(SharedSecret secret, DateTimeOffset now)
    {
        long second = now.ToUnixTimeSeconds();
        if (secret.Until <= second || (this[secret.Name] is { } old && old.Until > second && !IsNewer(secret, old)))
        {
            return false;
        }

        foreach (var over in _known.Values.Where(s => s.Until <= second))
        {
            _known.Remove(over.Name);
        }

        _known[secret.Name] = secret;
        return true;
    }

    /// <summary>
    /// Loads the secrets of a file, if it exists. Returns the error message, or null if there is no error.
    /// </summary>
    public string? Load(string path, DateTimeOffset now)
    {
        try
        {
            var read = File.ReadLines(path).Select(SharedSecret.Read).ToList();
            foreach (var secret in read)
            {
                if (secret is not null)
                {
                    _ = Take(secret, now);
                }
            }

            int at = read.IndexOf(null);
            if (at >= 0)
            {
                return $"{path}:{at + 1} is damaged, and was left out";
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (e is FileNotFoundException or DirectoryNotFoundException)
            {
                return null;
            }

            return e.Message;
        }
    }

    private static bool IsNewer(SharedSecret one, SharedSecret other)
    {
        if (one.Version != other.Version)
        {
            return one.Version > other.Version;
        }

        return string.CompareOrdinal(one.Line, other.Line) > 0;
    }
}
