using System.Net;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Links;

/// <summary>One address of a <c>bind</c> line, with the options that every kind of section has.</summary>
public record ListenerConfig
{
    /// <summary>As written, for messages: <c>*:6443</c>.</summary>
    public required string Text { get; init; }

    /// <summary>Null for a Unix socket or an inherited descriptor.</summary>
    public IPEndPoint? EndPoint { get; init; }
    public string? UnixPath { get; init; }

    /// <summary>Permission bits of the Unix socket, null = umask decides.</summary>
    public int? UnixMode { get; init; }

    /// <summary>Owner of the Unix socket, null = as created.</summary>
    public int? UnixUser { get; init; }

    /// <summary>Group of the Unix socket, null = as created.</summary>
    public int? UnixGroup { get; init; }

    /// <summary>Inherited listening descriptor of <c>fd@N</c>.</summary>
    public int? Fd { get; init; }

    /// <summary><c>sockpair@N</c>: clients arrive over <see cref="Fd"/> as descriptors.</summary>
    public bool IsSocketPair { get; init; }
    public string? Interface { get; init; }

    /// <summary>namespace; null = the process's own.</summary>
    public Linux.NetworkNamespace? Namespace { get; init; }

    /// <summary>v6only or v4v6; null = as the system has it (net.ipv6.bindv6only).</summary>
    public bool? V6Only { get; init; }
    public bool Transparent { get; init; }
    public int? Backlog { get; init; }
    public bool TcpFastOpen { get; init; }
    public bool DeferAccept { get; init; }
    public bool AcceptProxy { get; init; }

    /// <summary>mss; null = the system's.</summary>
    public int? Mss { get; init; }

    /// <summary>tcp-ut, ms; null = the system's.</summary>
    public int? TcpUserTimeout { get; init; }

    /// <summary>TLS outside of frontends.</summary>
    public LinkTls? LinkTls { get; init; }
    public required SourcePlace Place { get; init; }
}
