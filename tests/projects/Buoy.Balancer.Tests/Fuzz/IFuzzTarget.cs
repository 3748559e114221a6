namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>Code that reads a peer's bytes, with what must hold for any of them.</summary>
internal interface IFuzzTarget
{
    /// <summary>Inputs that mean something, to begin with.</summary>
    IEnumerable<byte[]> Examples();

    /// <summary>A piece of the protocol, put in where it may stand: changed bytes alone seldom make one.</summary>
    byte[] Grow(byte[] input, Random random);

    /// <summary>Throws where something does not hold.</summary>
    void Check(byte[] input);
}
