using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Buoy.Linux.Files;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Witness;

/// <summary>
/// Reserves a Kubernetes Lease for one cluster, and tests a read and a write through each API server.
/// </summary>
internal static class LeaseEnrolment
{
    private const int TimeoutMs = 10_000;

    /// <exception cref="FormatException">The options or the secret are invalid.</exception>
    /// <exception cref="IOException">An API server is unreachable or a request to it fails.</exception>
    public static LeaseAccess Reserve(LeaseOptions options)
    {
        var access = ReadSecret(options);
        var address = LeaseAddress.Parse(access.Address);
        foreach (var server in address.Servers)
        {
            RefuseFloating(server, options.Floating);
        }

        using var api = new LeaseApi(address, access.Token, access.Authority);
        var leases = new HashSet<string?>();
        foreach (var server in address.Servers)
        {
            var lease = api.Ask(server, null, TimeoutMs).GetAwaiter().GetResult()!;
            if (leases.Add(LeaseJson.Text(lease, "metadata", "uid")) && leases.Count > 1)
            {
                throw new FormatException($"{server.Authority} has another Lease than {address.Servers[0].Authority}, "
                    + "expected API servers of one cluster");
            }

            // A conflict also proves write permission. Conflicts occur because a node without its peer updates the
            // Lease continually.
            _ = api.Ask(server, LeaseJson.Reserve(lease, options.Cluster).ToJsonString(), TimeoutMs).GetAwaiter()
                .GetResult();
        }

        return access;
    }

    private static LeaseAccess ReadSecret(LeaseOptions options)
    {
        FormatException Wrong(string what) =>
            new($"{options.SecretFile}: {what}, expected what kubectl get secret NAME "
            + "-o json prints for a service account's token");
        JsonNode? secret;
        try
        {
            secret = JsonNode.Parse(
                InputFile.ReadText(options.SecretFile), null, new() { AllowDuplicateProperties = false });
        }
        catch (JsonException e)
        {
            throw Wrong($"line {e.LineNumber + 1} is not JSON");
        }

        string Field(string part, string key)
        {
            if (LeaseJson.Text(secret, part, key) is { Length: > 0 } text && (part != "data" || Base64.IsValid(text)))
            {
                return text;
            }

            throw Wrong($"it has no {part}.{key}");
        }

        return new LeaseAccess(
            LeaseAddress.Of(options.Servers, Field("metadata", "namespace"), Field("metadata", "name")).ToString(),
            Encoding.UTF8.GetString(Convert.FromBase64String(Field("data", "token"))), Field("data", "ca.crt"));
    }

    private static void RefuseFloating(Uri server, IReadOnlyList<string> floating)
    {
        try
        {
            var own = Linux.HostAddresses.Resolve(server.DnsSafeHost);
            if (floating.Any(f => IPAddress.TryParse(f, out var address) && own.Contains(address)))
            {
                throw new FormatException($"{server.Host} is a floating IP of this cluster, and is unreachable when "
                    + $"the witness is needed: expected the API servers' own addresses");
            }
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new IOException($"{server.Host}: {e.Message}");
        }
    }
}
