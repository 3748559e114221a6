using System.Net;
using Buoy.Features.Floor;
using Buoy.Features.Kubernetes;
using Buoy.Features.Machine;
using Buoy.Linux.Sockets;
using Buoy.Network.Local;

namespace Buoy.Features.Setup;

/// <summary>What <c>buoy init --kubernetes</c> adds to haproxy.cfg and to the floating IP.</summary>
/// <param name="IsRunning">Whether the cluster already has a balancer, which must load the section.</param>
internal sealed record ApiSection(string Text, string Parameters, bool IsRunning)
{
    private static string Target
    {
        get
        {
            string first = InstalledBalancer.Files()[0];
            if (Directory.Exists(first))
            {
                return Path.Combine(first, "kubernetes.cfg");
            }

            return first;
        }
    }

    /// <summary>
    /// Plans the section without changing anything. On an error, passes the reason to <paramref name="refuse"/> and
    /// returns null.
    /// </summary>
    /// <param name="further">More floating IPs that clients use.</param>
    public static ApiSection? Plan(string[] words, UdpAddress? floating, IEnumerable<IPAddress> further,
        ExistingCluster existing, Action<string> refuse)
    {
        if (words.Length == 0)
        {
            return new("", "", false);
        }

        try
        {
            var servers = new ApiServers(words, floating is null ? null : IPAddress.Parse($"{floating}"),
                static a => UdpInterfaces.List().Any(i => i.Address == UdpAddress.Parse($"{a}")), further);
            string text = servers.MissingIn(
                File.Exists(Target) ? File.ReadAllText(Target) : "");
            if (servers.Listener.SharesPort && text.Length > 0 && existing.Lacks($"{floating}", PortMap.Parameter))
            {
                throw new FormatException("--kubernetes names this machine, so the resource of the floating IP "
                    + $"needs{servers.Listener.Parameters} first; crm configure edit changes resources");
            }

            return new(text, servers.Listener.Parameters, existing.Has("haproxy"));
        }
        catch (FormatException e)
        {
            refuse(e.Message);
            return null;
        }
    }

    /// <summary>Gives another floating IP to the section that <see cref="Add"/> has written.</summary>
    /// <returns>Whether the file has changed. A balancer that has started needs a commit then.</returns>
    public static bool Rebind(string former, string address)
    {
        static string Bind(string ip) => ip.Contains(':') ? $"\n  bind [{ip}]:" : $"\n  bind {ip}:";
        string[] parts = File.Exists(Target) ? File.ReadAllText(Target).Split($"listen {ApiListener.Name}", 2) : [];
        if (parts is not [var head, var section] || !section.Contains(Bind(former)))
        {
            return false;
        }

        File.WriteAllText(Target, $"{head}listen {ApiListener.Name}{section.Replace(Bind(former), Bind(address))}");
        return true;
    }

    /// <summary>
    /// Appends the section to the file, and applies it if a balancer runs. Returns false if the cluster refuses the
    /// file.
    /// </summary>
    public bool Add()
    {
        if (Text.Length == 0)
        {
            return true;
        }

        File.AppendAllText(Target, Text);
        Console.WriteLine($"added the section 'listen {ApiListener.Name}' to {Target}");
        return !IsRunning || Commit();
    }

    /// <summary>Returns false if the cluster refuses the file.</summary>
    public static bool Commit() => CommandRunner.Run(Apply.ApplyCommand.Apply(), "--yes") == 0;
}
