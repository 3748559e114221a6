using System.Net;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Links;

/// <summary>One address of a <c>bind</c> line, with the options that every kind of section has.</summary>
public record ListenerConfig
{
    /// <summary>The address as written, such as <c>*:6443</c>, for messages.</summary>
    public required string Text { get; init; }

    /// <summary>Null for a Unix socket or an inherited descriptor.</summary>
    public IPEndPoint? EndPoint { get; init; }
    public string? UnixPath { get; init; }

    /// <summary>The permission bits of the Unix socket, or null to leave them to the umask.</summary>
    public int? UnixMode { get; init; }

    /// <summary>The owner of the Unix socket, or null to leave it unchanged.</summary>
    public int? UnixUser { get; init; }

    /// <summary>The group of the Unix socket, or null to leave it unchanged.</summary>
    public int? UnixGroup { get; init; }

    /// <summary>Inherited listening descriptor of <c>fd@N</c>.</summary>
    public int? Fd { get; init; }

    /// <summary><c>sockpair@N</c>: clients arrive over <see cref="Fd"/> as descriptors.</summary>
    public bool IsSocketPair { get; init; }
    public string? Interface { get; init; }

    /// <summary><c>namespace</c>, or null for the process's own network namespace.</summary>
    public Linux.NetworkNamespace? Namespace { get; init; }

    /// <summary>
    /// True for <c>v6only</c>, false for <c>v4v6</c>, and null for the system's default (net.ipv6.bindv6only).
    /// </summary>
    public bool? V6Only { get; init; }
    public bool Transparent { get; init; }
    public int? Backlog { get; init; }
    public bool TcpFastOpen { get; init; }
    public bool DeferAccept { get; init; }
    public bool AcceptProxy { get; init; }

    /// <summary><c>mss</c>, or null for the system's default.</summary>
    public int? Mss { get; init; }

    /// <summary><c>tcp-ut</c> in milliseconds, or null for the system's default.</summary>
    public int? TcpUserTimeout { get; init; }

    /// <summary>The TLS settings, if the line is not in a frontend.</summary>
    public LinkTls? LinkTls { get; init; }
    public required SourcePlace Place { get; init; }
}
