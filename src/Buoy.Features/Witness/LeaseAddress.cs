using System.Text.RegularExpressions;

namespace Buoy.Features.Witness;

/// <summary>Where a Lease is: <c>kubernetes://SERVER[:PORT],…/NAMESPACE/NAME</c>.</summary>
/// <param name="Servers">The API servers' own addresses.</param>
public sealed partial record LeaseAddress(IReadOnlyList<Uri> Servers, string Namespace, string Name)
{
    /// <summary>A witness whose name has this prefix is a Kubernetes Lease.</summary>
    public const string Scheme = "kubernetes://";

    private const int Port = 6443;

    /// <summary>The object's path on each server.</summary>
    public string Path => $"/apis/coordination.k8s.io/v1/namespaces/{Namespace}/leases/{Name}";

    /// <exception cref="FormatException">The text is not the address of a Lease.</exception>
    public static LeaseAddress Parse(string text)
    {
        if (text.StartsWith(Scheme, StringComparison.Ordinal)
            && text[Scheme.Length..].Split('/') is [var servers, var space, var name])
        {
            return Of(servers.Split(','), space, name);
        }

        throw new FormatException($"found '{text}', expected {Scheme}SERVER,…/NAMESPACE/NAME");
    }

    /// <exception cref="FormatException">A part is wrong.</exception>
    public static LeaseAddress Of(IEnumerable<string> servers, string space, string name)
    {
        if (ObjectName().IsMatch(space) && ObjectName().IsMatch(name))
        {
            return new LeaseAddress([.. servers.Select(Server).Distinct()], space, name);
        }

        throw new FormatException($"found '{space}/{name}', expected a namespace and a name of Kubernetes");
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Scheme}{string.Join(',', Servers.Select(static s => $"{s.Host}:{s.Port}"))}/{Namespace}/{Name}";

    private static Uri Server(string text)
    {
        if (!Protocol.WitnessAddress.TryParse(text, out string host, out ushort port, Port))
        {
            throw new FormatException(
                $"found '{text}', expected an API server's name or address, with :PORT where that is not {Port}");
        }

        return new UriBuilder("https", host, port).Uri;
    }

    [GeneratedRegex(@"\A[a-z0-9]([-.a-z0-9]*[a-z0-9])?\z")]
    private static partial Regex ObjectName();
}
