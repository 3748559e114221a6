using System.Buffers.Text;
using System.Text;

namespace Buoy.Tls.Sharing;

/// <summary>An account's key, a challenge or a certificate that the balancers of a cluster have in common.</summary>
/// <param name="Name">One word.</param>
/// <param name="Version">Of two with one name the higher counts.</param>
/// <param name="Until">Then it is forgotten; seconds since 1970.</param>
/// <param name="Text">Only balancers read it.</param>
public sealed record SharedSecret(string Name, long Version, long Until, string Text)
{
    /// <summary>As files, sockets and the ring have it; the first word is the number of this format.</summary>
    public string Line => $"1 {Name} {Version} {Until} {Convert.ToBase64String(Encoding.UTF8.GetBytes(Text))}\n";

    /// <summary>Null where the line is none.</summary>
    public static SharedSecret? Read(string line)
    {
        if (line.Split(' ') is ["1", var name, var a, var b, var text]
            && long.TryParse(a, out long version) && long.TryParse(b, out long until) && Base64.IsValid(text))
        {
            return new SharedSecret(name, version, until, Encoding.UTF8.GetString(Convert.FromBase64String(text)));
        }

        return null;
    }

    /// <summary>Without the secret.</summary>
    public override string ToString() => Name;
}

/// <summary>
/// The newest secret of each name. Whoever has taken the same ones holds the same, in whatever order they came: so
/// parts of a cluster that meet again only tell each other what they have.
/// </summary>
public sealed class SharedSecrets
{
    /// <summary>In the daemon's run folder: what the node knows, and how the sockets of balancers end.</summary>
    public const string FileName = "acme", SocketEnd = ".acme";

    private readonly Dictionary<string, SharedSecret> _known = new(StringComparer.Ordinal);

    public IReadOnlyCollection<SharedSecret> All => _known.Values;

    public SharedSecret? this[string name] => _known.GetValueOrDefault(name);

    /// <summary>False where it is no news.</summary>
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

    /// <summary>Takes those of a file, if it is there. What is wrong with it; null = nothing.</summary>
    public string? Load(string path, DateTimeOffset now)
    {
        try
        {
            var read = File.ReadLines(path).Select(SharedSecret.Read).ToList();
            read.ForEach(secret => _ = secret is not null && Take(secret, now));
            if (read.IndexOf(null) is >= 0 and var at)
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
