using System.Net;

namespace Buoy.Replication;

/// <summary>An IP address that a balancer has bound, with the first configuration line that names it.</summary>
/// <param name="MustBeLocal">A start fails unless the node has this address, or it is a floating IP.</param>
public readonly record struct BoundAddress(IPAddress Address, string Place, bool MustBeLocal);

/// <summary>A certificate of a balancer's listeners. Its times are seconds since 1970.</summary>
/// <param name="IsUsed">Clients have got it from this process.</param>
/// <param name="RenewalError">Why the last ACME order has failed, or empty if it has not.</param>
public readonly record struct LoadedCertificate(
    string File, long NotBefore, long NotAfter, bool IsUsed, string RenewalError)
{
    public ExpiringPart Part { get; init; }

    /// <summary>Why a client refuses it, or empty if none does. Null until the balancer has tried that.</summary>
    public string? Refusal { get; init; }
}

/// <summary>What in a file expires. Released names and values never change.</summary>
public enum ExpiringPart : byte
{
    Certificate,
    Intermediate,
    ClientAuthority,
    RevocationList,
}

/// <summary>A server's line in the configuration.</summary>
/// <param name="Name">BACKEND/SERVER.</param>
/// <param name="Digest">Changes with any word after the server's name.</param>
/// <param name="KeepsState">
/// Whether a state from the socket outlasts a reload. It does not if the line has <c>disabled</c>, or DNS decides which
/// machine the server is.
/// </param>
public readonly record struct ServerLine(string Name, ulong Digest, bool KeepsState)
{
    /// <summary>Names the file into which the check before a start writes the <see cref="Text"/> of each.</summary>
    public const string Variable = "BUOY_SERVER_LIST";

    public string Text => $"{Start}{Digest:x}";

    /// <summary>The part of <see cref="Text"/> that an edit of the line keeps.</summary>
    public string Start => $"server: {Name} ";
}

/// <summary>What a balancer offers to clients. It reports that at the start, and after a change.</summary>
/// <param name="Paused">The frontends that a runtime command keeps from accepting clients.</param>
public sealed record Inventory(
    IReadOnlyList<BoundAddress> Addresses, IReadOnlyList<LoadedCertificate> Certificates, IReadOnlyList<string> Paused)
{
    /// <summary>A line of <see cref="PortSettings"/>.</summary>
    public string Ports { get; init; } = "";

    /// <summary>Describes the damaged PEM files with which the balancer has started.</summary>
    public IReadOnlyList<string> Damage { get; init; } = [];

    /// <summary>The places of the errors in the configuration with which the balancer has started.</summary>
    public IReadOnlyList<string> Mistakes { get; init; } = [];

    /// <summary>The proxies that reject all their traffic because of those.</summary>
    public IReadOnlyList<string> Closed { get; init; } = [];

    /// <summary>The host names that it still lacks an address for, each with its server or its place.</summary>
    public IReadOnlyList<string> Unresolved { get; init; } = [];

    /// <summary>Null if the balancer is of a release that does not report them.</summary>
    public IReadOnlyList<ServerLine>? Servers { get; init; }

    /// <inheritdoc cref="Linux.Files.LoadedFiles.Variables"/>
    public IReadOnlyDictionary<string, ulong> Variables { get; init; } = new Dictionary<string, ulong>();

    /// <summary>The balancer's <see cref="TlsOffer"/>s, which only an apply reads.</summary>
    public byte[] Offers { get; init; } = [];

    public static Inventory Read(ReadOnlyMemory<byte> body)
    {
        using var r = new BinaryReader(new MemoryStream(body.ToArray()));
        Inventory inventory = new(
            List(() => new BoundAddress(IPAddress.Parse(r.ReadString()), r.ReadString(), r.ReadBoolean())),
            List(() =>
                new LoadedCertificate(r.ReadString(), r.ReadInt64(), r.ReadInt64(), r.ReadBoolean(), r.ReadString())),
            List(r.ReadString)) { Ports = r.ReadString(), Damage = List(r.ReadString) };
        inventory = inventory with
        {
            Certificates = [.. inventory.Certificates.Select(c => c with { Part = (ExpiringPart)r.ReadByte() })],
            Offers = r.ReadBytes(r.ReadInt32()),
            Mistakes = Optional(),
            Closed = Optional(),
            Unresolved = Optional(),
            Servers = IsAtEnd() ? null : List(() => new ServerLine(r.ReadString(), r.ReadUInt64(), r.ReadBoolean())),
        };
        if (IsAtEnd())
        {
            return inventory;
        }

        return inventory with
        {
            Certificates =
                [.. inventory.Certificates.Select(c => c with { Refusal = r.ReadBoolean() ? r.ReadString() : null })],
            Variables = List(() => (r.ReadString(), r.ReadUInt64())).ToDictionary(),
        };

        bool IsAtEnd() => r.BaseStream.Position == body.Length;
        List<string> Optional() => IsAtEnd() ? [] : List(r.ReadString);
        List<T> List<T>(Func<T> read) => [.. Enumerable.Range(0, r.ReadInt32()).Select(_ => read())];
    }

    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        w.Write(Addresses.Count);
        foreach (var bound in Addresses)
        {
            w.Write(bound.Address.ToString());
            w.Write(bound.Place);
            w.Write(bound.MustBeLocal);
        }

        w.Write(Certificates.Count);
        foreach (var certificate in Certificates)
        {
            w.Write(certificate.File);
            w.Write(certificate.NotBefore);
            w.Write(certificate.NotAfter);
            w.Write(certificate.IsUsed);
            w.Write(certificate.RenewalError);
        }

        w.Write(Paused.Count);
        Paused.ToList().ForEach(w.Write);
        w.Write(Ports);
        w.Write(Damage.Count);
        Damage.ToList().ForEach(w.Write);
        w.Write(Certificates.Select(static c => (byte)c.Part).ToArray());
        w.Write(Offers.Length);
        w.Write(Offers);
        foreach (var texts in (IReadOnlyList<string>[])[Mistakes, Closed, Unresolved])
        {
            w.Write(texts.Count);
            texts.ToList().ForEach(w.Write);
        }

        w.Write(Servers?.Count ?? 0);
        foreach (var line in Servers ?? [])
        {
            w.Write(line.Name);
            w.Write(line.Digest);
            w.Write(line.KeepsState);
        }

        foreach (string? refusal in Certificates.Select(static c => c.Refusal))
        {
            w.Write(refusal is not null);
            if (refusal is not null)
            {
                w.Write(refusal);
            }
        }

        w.Write(Variables.Count);
        foreach (var (name, digest) in Variables)
        {
            w.Write(name);
            w.Write(digest);
        }

        return bytes.ToArray();
    }
}
