namespace Buoy.Scheduler.Unpack;

/// <summary>A fail count or the time of a last failure.</summary>
/// <param name="Name">The resource's name as written in the attribute, including any instance number.</param>
internal sealed record FailureAttribute(bool IsCount, string Name, string Value);

/// <summary>
/// Indexes a node's failure attributes by resource: <c>fail-count-RSC#OP_MS</c> and <c>last-failure-RSC#OP_MS</c>.
/// </summary>
internal sealed class FailureIndex
{
    private readonly Dictionary<string, List<FailureAttribute>> _byResource = new(StringComparer.Ordinal);

    public FailureIndex(IReadOnlyDictionary<string, string> transient)
    {
        foreach ((string key, string value) in transient)
        {
            bool isCount = key.StartsWith("fail-count-", StringComparison.Ordinal);
            if ((isCount || key.StartsWith("last-failure-", StringComparison.Ordinal))
                && ResourceOf(key[(isCount ? "fail-count-" : "last-failure-").Length..]) is { } name)
            {
                string id = WithoutNumber(name);
                if (!_byResource.TryGetValue(id, out List<FailureAttribute>? list))
                {
                    list = [];
                    _byResource[id] = list;
                }

                list.Add(new FailureAttribute(isCount, name, value));
            }
        }
    }

    /// <summary>Returns the failure attributes of a resource and of all its instances.</summary>
    public IReadOnlyList<FailureAttribute> Of(string name)
    {
        if (_byResource.Count > 0 && _byResource.TryGetValue(WithoutNumber(name), out List<FailureAttribute>? list))
        {
            return list;
        }

        return [];
    }

    /// <summary>
    /// Returns the RSC of <c>RSC#OP_MS</c>, or null if the text after the <c>#</c> is not an operation.
    /// </summary>
    private static string? ResourceOf(string rest)
    {
        int hash = rest.LastIndexOf('#');
        if (hash < 0)
        {
            return rest;
        }

        ReadOnlySpan<char> operation = rest.AsSpan(hash + 1);
        int underscore = operation.LastIndexOf('_');
        if (underscore >= 0 && operation[(underscore + 1)..].IndexOfAnyExceptInRange('0', '9') < 0)
        {
            return rest[..hash];
        }

        return null;
    }

    private static string WithoutNumber(string id)
    {
        int colon = id.LastIndexOf(':');
        if (colon > 0 && colon < id.Length - 1 && id.AsSpan(colon + 1).IndexOfAnyExceptInRange('0', '9') < 0)
        {
            return id[..colon];
        }

        return id;
    }
}
