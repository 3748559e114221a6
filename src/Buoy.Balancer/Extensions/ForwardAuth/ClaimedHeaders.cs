using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>
/// The identity headers that a request's client has sent, as opposed to those that a rule or the service has set. It
/// keeps hashes, because the headers are written out and parsed again whenever a rule waits.
/// </summary>
internal sealed class ClaimedHeaders
{
    private readonly List<int> _hashes = [];
    private bool _areNoted;

    public bool Any => _hashes.Count > 0;

    /// <summary>Only a request's first call counts, which comes before its first rule.</summary>
    public void Note(HttpMessage request, IdentityHeaders identity)
    {
        for (int i = 0; i < request.Count && !_areNoted; i++)
        {
            if (identity.Has(request.Lines[i].NameBytes))
            {
                _hashes.Add(HashOf(request.Lines[i]));
            }
        }

        _areNoted = true;
    }

    public bool Has(in HeaderLine line) => Any && _hashes.Contains(HashOf(line));

    /// <summary>A line that is set later is no claim, even if it has the value of a removed one.</summary>
    public void RemoveFrom(HttpMessage request, IdentityHeaders identity, bool keepsCredentials)
    {
        for (int i = 0; i < request.Count && Any;)
        {
            var line = request.Lines[i];
            bool isKept = !identity.Has(line.NameBytes)
                || (keepsCredentials && IdentityHeaders.IsCredential(line.NameBytes));
            if (!isKept && _hashes.Remove(HashOf(line)))
            {
                request.RemoveAt(i);
                continue;
            }

            i++;
        }
    }

    /// <summary>For a line that the service has confirmed.</summary>
    public void Forget(in HeaderLine line)
    {
        int hash = HashOf(line);
        _hashes.RemoveAll(claimed => claimed == hash);
    }

    public void Clear()
    {
        _hashes.Clear();
        _areNoted = false;
    }

    private static int HashOf(in HeaderLine line)
    {
        var hash = default(HashCode);
        hash.AddBytes(line.NameBytes);
        hash.AddBytes(line.ValueBytes);
        return hash.ToHashCode();
    }
}
